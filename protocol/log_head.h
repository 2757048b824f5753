#pragma once
#include <set>
#include <span>
#include <vector>

#include "protocol/codec.h"
#include "protocol/ids.h"

// Proof of the length of an actor's log. Only the actor can make one, and any member can check and
// forward it. Without it a member could append to the log of another, or claim positions that are
// not written yet, and the real entries would be taken for duplicates.
//
// The actor signs the end of a hash chain once per kChainLength entries, and reveals one more link
// with each entry (Rivest and Shamir, "PayWord and MicroMint", 1996). The signatures of the records
// cannot serve instead: overwritten records leave the log. PROTOCOL.md, "Log heads", has the bytes.
namespace syncline {

inline constexpr std::uint64_t kChainLength = 256;
using ChainLink = FixedBytes<16, struct ChainLinkTag>;

struct LogHead {
  NodeId node;            // the node that runs the actor
  Key32 key;              // the actor's Ed25519 public key; its id is a hash of `node` and `key`
  std::uint64_t seq = 0;  // the actor has written this many entries at least
  ChainLink link;
  Signature64 signature;  // by `key`, of the chain that `link` belongs to
  bool operator==(const LogHead&) const = default;
};

void write(Writer& w, const LogHead& head);
LogHead read_log_head(Reader& r);

// True if `actor` has made `head`. `earlier` is null or a verified head of the same actor. Within
// one chain the check then costs one hash per entry in between; else it costs about 0.1 ms.
bool verify(const LogHead& head, const ActorId& actor, const LogHead* earlier = nullptr);

// Records that share one signature, as the leaves of a Merkle tree. With 8, the signatures take a
// tenth of the CPU time for a tree of small files. Each doubling adds 16 bytes to a stored record.
inline constexpr std::size_t kRecordsPerSignature = 32;

// Checks the signatures of records. Not thread-safe.
class RecordVerifier {
 public:
  // Remembers up to `capacity` good signatures.
  explicit RecordVerifier(std::size_t capacity) : capacity_(capacity) {}

  // True if the record bears the signature of its actor, whose verified head is `head`. Costs
  // 0.06 ms, unless the signature was checked recently.
  bool is_authentic(const Record& record, const LogHead& head);

 private:
  std::size_t capacity_;
  std::set<Hash128> verified_;  // hashes of key, signature and root
};

// Makes the heads and signs the records of one actor. Deterministic; not thread-safe.
class LogSigner {
 public:
  // `secret` must be random, and used for one run of one node only.
  LogSigner(const NodeId& node, const Key32& secret);

  ActorId actor() const;
  // Returns the proof that the log has reached `seq`.
  const LogHead& head_at(std::uint64_t seq);
  // Puts the signature into the record's extensions, in place of an older one. About 0.02 ms.
  void sign(Record& record) const;
  // Does the same for 1 to kRecordsPerSignature records, at the cost of one.
  void sign(std::span<Record* const> records) const;

 private:
  void start_chain(std::uint64_t number);

  SigningKey signing_;
  std::vector<ChainLink> chain_;  // in the order in which the links are revealed
  LogHead head_;
};

}  // namespace syncline
