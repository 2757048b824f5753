#pragma once
#include <map>
#include <optional>

#include "node/membership/ruling.h"

namespace syncline {

// Decides which credentials, keys and departures count after revocations and evictions. The result
// depends on the set of statements and on the standpoint, but not on the order in which they came.
// See MEMBERSHIP.md, "Checkpoints". Does no I/O. Not thread-safe.
class Trust {
 public:
  // What this node knows without any statement. It decides only between rival checkpoints.
  struct Standpoint {
    Credential self;
    std::optional<NodeId> held_key{};  // the admitter of the key in the key file
    bool operator==(const Standpoint&) const = default;
  };

  explicit Trust(const ClusterId& cluster) : cluster_(cluster) {}

  // Takes in a statement from anybody. Returns false if it has been seen before. Each signature is
  // verified once. Nothing changes until judge().
  bool add(BytesView value);
  // Returns whether other checkpoints are in force than before. Costs nothing without news.
  bool judge(const Standpoint& standpoint);
  // True once the statements are too many or too intricate to judge. The last ruling stays then.
  bool is_flooded() const { return effort_.is_spent(); }

  // The results of the last judge().
  bool accepts(const Credential& credential) const;  // does not verify it
  bool admits(const NodeId& admitter) const;         // false for a key that is closed or unknown
  const Ruling& ruling() const { return ruling_; }
  // The checkpoints in force that no other one follows.
  const Marks& heads() const { return heads_; }
  bool has_signed_a_head(const NodeId& node) const;
  // Returns the statements from which another node reaches the same ruling, the vital ones first.
  const std::vector<Bytes>& proof() const { return proof_; }

 private:
  void find_founded();
  bool is_founded(const Checkpoint& checkpoint) const;
  bool lists(const Checkpoint& checkpoint, const Mark& mark) const;
  bool is_signer_listed(const Checkpoint& checkpoint) const;  // by all that it follows
  Marks marks_on(const std::vector<Mark>& pages) const;
  Marks past_of(const Marks& checkpoints) const;  // they, and all that they follow
  Ruling ruling_of(const Marks& heads, const Closures& closures = {}) const;
  Marks heads_in_force(Marks candidates) const;
  Marks heads_among(const Marks& checkpoints) const;
  Marks overruled_among(const Marks& heads) const;
  bool excludes(const Ruling& judging, const Ruling& judged) const;
  int closeness(const Ruling& ruling, const Ruling& rival) const;
  void collect_proof(const Marks& checkpoints);
  // In trust_misled.cpp.
  Marks misled_under(const Ruling& ruling) const;
  Closures closures_of(const Marks& misled, const Ruling& ruling) const;
  Marks signed_too_late(const Mark& misled, const Marks& in_force) const;
  Marks founded_without(Marks dropped) const;
  Marks uphold_misled(Marks& heads, Ruling& ruling) const;

  static constexpr std::size_t kStepsToJudge = 2'000'000;  // see YearsOfEvictionsAreNoFlood

  ClusterId cluster_;
  mutable Effort effort_{kStepsToJudge};
  std::map<Mark, Bytes> values_;  // empty for an invalid one
  std::map<Mark, MarkPage> pages_;
  std::map<Mark, Checkpoint> checkpoints_;
  std::vector<Backing> backings_;
  std::vector<Mark> backing_marks_;       // in the order of backings_
  Marks founded_;                         // complete, and signed by a node that counted then
  std::optional<Standpoint> standpoint_;  // of the last judge(); nullopt after news
  Marks heads_;
  Ruling ruling_;
  std::vector<Bytes> proof_;
};

}  // namespace syncline
