// The part of Trust that keeps a member's revocations and evictions when its checkpoint is void.
//
// Example: A revokes key 1 while B is cut off. An intruder joins B with key 1, and writes a
// checkpoint. Then the administrator revokes key 2 on B. B's checkpoint follows the intruder's, so
// both are void once A and B meet. A's checkpoint lists key 2 as open, and would let its thief in.
//
// B's checkpoint is *misled*: it is void, but its signer counts. It adds nobody, and nothing that
// it follows has any effect. But key 2 stays closed to all whom it does not list.
#include <algorithm>

#include "node/membership/trust.h"
#include "protocol/rule.h"

namespace syncline {

Marks Trust::misled_under(const Ruling& ruling) const {
  Marks misled = founded_;
  for (const Branch& branch : ruling.branches()) {
    for (const Mark& in_force : branch.past) misled.erase(in_force);
  }
  std::erase_if(misled, [&](const Mark& mark) {
    return !effort_.spend(ruling.branches().size()) ||
           !ruling.accepts(Holder(checkpoints_.at(mark).signer));
  });
  return misled;
}

// Only subjects that are valid under `ruling` are taken over. An eviction that an intruder has
// written is not valid there, so it has no effect, even if the misled member has copied it into its
// checkpoint.
Closures Trust::closures_of(const Marks& misled, const Ruling& ruling) const {
  Closures closures;
  for (const Mark& mark : misled) {
    const Checkpoint& checkpoint = checkpoints_.at(mark);
    const Marks listed = marks_on(checkpoint.stays);
    for (const Mark& subject : marks_on(checkpoint.ends)) {
      if (!effort_.spend(ruling.branches().size()) || !ruling.stands(subject)) continue;
      if (!effort_.spend(listed.size())) break;
      Marks& staying = closures.try_emplace(subject, listed).first->second;
      std::erase_if(staying, [&](const Mark& credential) { return !listed.contains(credential); });
    }
  }
  return closures;
}

// Returns the checkpoints whose signers `misled` had already shut out. In the example, the thief of
// key 2 follows A's checkpoint with one that ends key 2, and lists itself.
Marks Trust::signed_too_late(const Mark& misled, const Marks& in_force) const {
  const Ruling own = ruling_of({misled});
  const Marks ends = marks_on(checkpoints_.at(misled).ends);
  Marks late;
  for (const Mark& mark : in_force) {
    if (!effort_.spend(1)) break;
    const Checkpoint& checkpoint = checkpoints_.at(mark);
    const Holder signer(checkpoint.signer);
    if (own.accepts(signer) || own.branches().front().past.contains(mark)) continue;
    if (!ends.contains(signer.departure) && is_signer_listed(checkpoint)) continue;
    for (const Mark& earlier : checkpoint.follows) {
      const Ruling before = ruling_of({earlier});
      if (!excludes(before, own)) continue;  // `mark` may be what makes `misled` void
      if (!ruling_of({earlier}, closures_of({misled}, before)).accepts(signer)) late.insert(mark);
    }
  }
  return late;
}

// Leaves out the checkpoints that build on `dropped`, too.
Marks Trust::founded_without(Marks dropped) const {
  Marks rest = founded_;
  while (!dropped.empty()) {
    for (const Mark& mark : dropped) rest.erase(mark);
    dropped.clear();
    for (const Mark& mark : rest) {
      for (const Mark& earlier : checkpoints_.at(mark).follows) {
        if (effort_.spend(1) && !rest.contains(earlier)) dropped.insert(mark);
      }
    }
  }
  return rest;
}

// Narrows `heads` and their `ruling`. Returns the misled checkpoints that the ruling depends on.
Marks Trust::uphold_misled(Marks& heads, Ruling& ruling) const {
  Marks misled = misled_under(ruling);
  const bool has_misled = RULE(misled_checkpoint_still_ends, !misled.empty());
  if (!has_misled) return {};
  const Marks in_force = past_of(heads);
  Marks late;
  for (const Mark& mark : misled) late.merge(signed_too_late(mark, in_force));
  if (!late.empty()) {
    heads = heads_in_force(founded_without(late));
    ruling = ruling_of(heads);
  }
  std::erase_if(misled, [&](const Mark& mark) { return closures_of({mark}, ruling).empty(); });
  ruling = ruling_of(heads, closures_of(misled, ruling));
  return misled;
}

}  // namespace syncline
