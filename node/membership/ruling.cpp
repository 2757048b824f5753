#include "node/membership/ruling.h"

#include <algorithm>
#include <utility>

namespace syncline {

// A founder's key has the founder's own id.
Holder::Holder(const Credential& of)
    : credential(mark_of(of)),
      key(mark_of_key(of.admitted_by.is_zero() ? of.node : of.admitted_by)),
      departure(mark_of_departure(of.node)) {}

bool Branch::accepts(const Holder& holder) const {
  if (ended.contains(holder.departure) || closures.contains(holder.departure)) return false;
  const auto closure = closures.find(holder.key);
  if (closure != closures.end() && !closure->second.contains(holder.credential)) return false;
  return in_force.contains(holder.credential) ||
         (in_force.contains(holder.key) && !ended.contains(holder.key));
}

bool Branch::accepts(const Backing& backing) const {
  return accepts(backing.signer) && accepts(backing.writer);
}

// One endorsement must convince every branch that does not have its subject yet. Otherwise two
// nodes that were evicted at the same time could each convince the branch of the other's eviction.
Ruling::Ruling(std::vector<Branch> branches, std::span<const Backing> backings, Effort& effort)
    : branches_(std::move(branches)) {
  for (const Branch& branch : branches_) ended_.insert(branch.ended.begin(), branch.ended.end());
  for (bool has_grown = true; std::exchange(has_grown, false);) {
    if (!effort.spend(backings.size() * branches_.size())) return;
    for (const Backing& backing : backings) {
      const auto agrees = [&](const Branch& branch) {
        return branch.in_force.contains(backing.subject) || branch.accepts(backing);
      };
      if (!std::ranges::all_of(branches_, agrees)) continue;
      for (Branch& branch : branches_) has_grown |= branch.in_force.insert(backing.subject).second;
    }
  }
}

bool Ruling::accepts(const Holder& holder) const {
  return std::ranges::all_of(branches_, [&](const Branch& b) { return b.accepts(holder); });
}

bool Ruling::stands(const Mark& subject) const { return !has_ended(subject) && !lacks(subject); }

bool Ruling::has_closure(const Mark& subject) const {
  return !branches_.empty() && branches_.front().closures.contains(subject);
}

bool Ruling::lacks(const Mark& subject) const {
  return std::ranges::any_of(branches_, [&](const Branch& branch) {
    return !branch.in_force.contains(subject) && !branch.ended.contains(subject);
  });
}

}  // namespace syncline
