#pragma once
#include <algorithm>
#include <map>
#include <set>
#include <span>
#include <vector>

#include "protocol/statement.h"

namespace syncline {

using Marks = std::set<Mark>;

// Bounds the work that a member's statements can cause. A step is about one search in a set.
class Effort {
 public:
  explicit Effort(std::size_t steps) : left_(steps) {}
  // Returns false once the steps are used up. Results mean nothing from then on.
  bool spend(std::size_t steps) {
    left_ -= std::min(left_, steps);
    return left_ > 0;
  }
  bool is_spent() const { return left_ == 0; }

 private:
  std::size_t left_;
};

// The three marks under which a checkpoint can mention a node: its credential, the key that
// admitted it, and its departure. They are computed once, because each takes a hash.
struct Holder {
  explicit Holder(const Credential& credential);
  Mark credential, key, departure;
};

// A verified Endorsement.
struct Backing {
  Holder signer, writer;
  Mark subject;
};

// The keys and departures that only void checkpoints have ended. Each maps to the credentials that
// all those checkpoints list, which are the only ones that such a key still admits.
// trust_misled.cpp explains why a void checkpoint has this effect.
using Closures = std::map<Mark, Marks>;

// What one checkpoint says, together with the checkpoints that it follows.
struct Branch {
  Marks past;      // those checkpoints and itself
  Marks ended;     // by any of them
  Marks in_force;  // what it lists, and what has been endorsed from there
  Closures closures;

  bool accepts(const Holder& holder) const;
  bool accepts(const Backing& backing) const;
};

// Says which credentials, keys and departures are valid under a set of concurrent checkpoints. Each
// checkpoint must agree, because each may know of an intruder that the others have missed. Without
// a checkpoint, everything is valid. Immutable.
class Ruling {
 public:
  Ruling() = default;
  // Adds the subjects of all valid endorsements to each branch.
  Ruling(std::vector<Branch> branches, std::span<const Backing> backings, Effort& effort);

  bool accepts(const Holder& holder) const;
  // True if a key or a departure is listed or endorsed, and not ended.
  bool stands(const Mark& subject) const;
  // True if a checkpoint lists the key or the departure among those that it ends.
  bool has_ended(const Mark& subject) const { return ended_.contains(subject); }
  // True if the subject is among the Closures.
  bool has_closure(const Mark& subject) const;
  // True if a branch neither lists the subject, nor has ended it, nor has an endorsement for it.
  bool lacks(const Mark& subject) const;
  const std::vector<Branch>& branches() const { return branches_; }

 private:
  std::vector<Branch> branches_;
  Marks ended_;  // in any branch
};

}  // namespace syncline
