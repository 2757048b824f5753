#pragma once
#include <span>
#include <variant>

#include "protocol/key.h"
#include "protocol/member.h"

// The signed statements by which a revocation or an eviction holds on every node. MEMBERSHIP.md,
// "Checkpoints", has the formats. All functions are thread-safe.
namespace syncline {

// Names a statement, a credential or a record by its hash.
using Mark = Hash128;

inline constexpr std::size_t kMarksPerPage = 250;       // what fits into one value
inline constexpr std::size_t kMarksPerList = 80;        // in each list of a checkpoint
inline constexpr std::size_t kProofBytes = 512 * 1024;  // all statements of one message

// Shows by which key a node was admitted. The fields are those of Member.
struct Credential {
  NodeId node{}, admitted_by{};
  Signature64 admission{};
  bool operator==(const Credential&) const = default;
};
Credential credential_of(const Member& member);
// True if the admission's signature is valid, and for a founder, which has none.
bool verify(const Credential& credential, const ClusterId& cluster);

Mark mark_of(const Credential& credential);
Mark mark_of_key(const NodeId& admitter);
Mark mark_of_departure(const NodeId& node);
Mark mark_of_statement(BytesView value);

// A part of a checkpoint's lists. It needs no signature, because the checkpoint names its hash.
struct MarkPage {
  std::vector<Mark> marks;
};
// What a member knew when it revoked a key or evicted a node.
struct Checkpoint {
  Credential signer;
  std::vector<Mark> follows;  // the checkpoints that it replaces
  std::vector<Mark> stays;    // pages with the credentials and the keys that go on counting
  std::vector<Mark> ends;     // pages with the keys that it closes, and with departures
};
// Says that `writer` has issued a key or written a departure. Both nodes must count.
struct Endorsement {
  Credential signer, writer;
  Mark subject;
};
using Statement = std::variant<MarkPage, Checkpoint, Endorsement>;

std::string statement_path(BytesView value);  // "trust/<hex of its mark>"
// `key` is the signer's. The lists must be within the limits above.
Bytes encode_statement(const Statement& statement, const ClusterId& cluster, const SigningKey& key);
// Verifies all signatures. Fails with Error::invalid, also for a kind of a later release.
Result<Statement> decode_statement(BytesView value, const ClusterId& cluster);

// The record of a key that says nothing of who has issued it. Without the tag, release 1.6 would
// endorse the key for whoever has written the record.
Bytes encode_tagged_key(const ClusterKey& key);

// A Proof is the message that carries statements ahead of all records.
bool is_proof(BytesView message);
Bytes encode_proof(std::span<const Bytes> statements);  // leaves out what exceeds kProofBytes
// Returns nothing of a malformed message. Does not look into the statements.
std::vector<Bytes> decode_proof(BytesView message);

}  // namespace syncline
