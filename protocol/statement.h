#pragma once
#include <span>
#include <variant>

#include "protocol/key.h"
#include "protocol/member.h"

// Whoever has a key can sign admissions for ever, and some node has always missed the news of its
// revocation. So a member that revokes a key or evicts a node also signs a list of the members and
// keys that remain, and every node checks its members against that list. This file encodes those
// *statements*. Trust evaluates them, and MEMBERSHIP.md, "Checkpoints", has the formats. All
// functions are thread-safe.
namespace syncline {

// The hash by which a statement refers to a credential, a key, a departure or another statement.
// Each of these kinds is hashed with a label of its own, so one list can hold them all.
using Mark = Hash128;

inline constexpr std::size_t kMarksPerPage = 250;       // so that a page fits into one record
inline constexpr std::size_t kMarksPerList = 80;        // in each list of a checkpoint
inline constexpr std::size_t kProofBytes = 512 * 1024;  // all statements of one message

// The proof that a node was admitted, and by which key. The fields are those of Member.
struct Credential {
  NodeId node{}, admitted_by{};
  Signature64 admission{};
  bool operator==(const Credential&) const = default;
};
Credential credential_of(const Member& member);
// True if the admission's signature is valid. Also true for the cluster's founder, because nobody
// has admitted that node, so there is no signature to check.
bool verify(const Credential& credential, const ClusterId& cluster);

Mark mark_of(const Credential& credential);
Mark mark_of_key(const NodeId& admitter);
Mark mark_of_departure(const NodeId& node);
Mark mark_of_statement(BytesView value);

// A part of a checkpoint's lists, which may be too long for one record. A page needs no signature,
// because the signed checkpoint contains its hash.
struct MarkPage {
  std::vector<Mark> marks;
};
// The members and keys that remain after a revocation or an eviction, as far as its signer knew. It
// lists who stays, because nobody can list all nodes that a thief of the key may have admitted.
struct Checkpoint {
  Credential signer;
  std::vector<Mark> follows;  // the checkpoints that it replaces
  std::vector<Mark> stays;    // pages with the credentials and the keys that remain valid
  std::vector<Mark> ends;     // pages with the keys that admit nobody new, and with departures
};
// Confirms that `writer` has issued a key or written a departure (`subject`), which an earlier
// checkpoint could not list. It is valid only while both `signer` and `writer` are members, so that
// an evicted intruder can neither issue keys nor evict others.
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

// A *Proof* is the first message on a connection. It carries statements, so that a node learns of
// revocations and evictions before it accepts any record or file.
bool is_proof(BytesView message);
Bytes encode_proof(std::span<const Bytes> statements);  // leaves out what exceeds kProofBytes
// Returns an empty list if the message is malformed. The statements are not verified; use
// decode_statement() for that.
std::vector<Bytes> decode_proof(BytesView message);

}  // namespace syncline
