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

// A credential by the marks that decide whether it counts.
struct Holder {
  explicit Holder(const Credential& credential);
  Mark credential, key, departure;
};

// A verified Endorsement.
struct Backing {
  Holder signer, writer;
  Mark subject;
};

// Keys and departures that only void checkpoints have ended, each with the credentials that all of
// those list. See trust_misled.cpp.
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

// Who and what counts under some checkpoints of which none follows another. Each of them must
// agree. Without a checkpoint everything counts. Immutable.
class Ruling {
 public:
  Ruling() = default;
  // Extends what stands in each branch by the endorsements that count.
  Ruling(std::vector<Branch> branches, std::span<const Backing> backings, Effort& effort);

  bool accepts(const Holder& holder) const;
  // True if a key or a departure is listed or endorsed, and not ended.
  bool stands(const Mark& subject) const;
  // True if a checkpoint has closed the key, or has taken the departure in.
  bool has_ended(const Mark& subject) const { return ended_.contains(subject); }
  // True if only a void checkpoint has ended the subject, and that holds.
  bool has_closure(const Mark& subject) const;
  // True if a branch neither lists the subject, nor has ended it, nor has an endorsement for it.
  bool lacks(const Mark& subject) const;
  const std::vector<Branch>& branches() const { return branches_; }

 private:
  std::vector<Branch> branches_;
  Marks ended_;  // in any branch
};

}  // namespace syncline
