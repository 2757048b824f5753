#include "node/replica/peers/claims.h"

namespace syncline::core {

constexpr std::string_view kClaimsKey = "claims";
constexpr std::uint64_t kMinClaimMs = 2'000, kMaxClaimMs = 60'000;

Claims::Claims(Env& env, const Peers& peers) : env_(env), peers_(peers) {
  const Bytes saved = env.load(kClaimsKey);
  for (Reader in(saved); in.ok() && in.left() > 0;) {
    const auto actor = in.id<ActorId>();
    const std::uint64_t merged = in.u64();
    if (in.ok() && env.index.vector().get(actor) < merged)
      claims_[actor] = {.merged = merged, .until_ms = kMinClaimMs};
  }
}

void Claims::save() {
  Writer out;
  for (const auto& [actor, claim] : claims_) out.id(actor), out.u64(claim.merged);
  if (env_.load(kClaimsKey) != out.data()) env_.save(kClaimsKey, out.data());
}

std::uint64_t Claims::taken_upto(const ActorId& actor) const {
  const auto claim = claims_.find(actor);
  return std::max(env_.index.vector().get(actor), claim == claims_.end() ? 0 : claim->second.upto);
}

bool Claims::keep_waiting(const ActorId& actor, std::uint64_t seq) {
  const auto it = claims_.find(actor);
  if (it == claims_.end() || it->second.upto < seq) return false;
  if (env_.now.mono_ms < it->second.until_ms) return true;
  it->second.upto = 0;
  it->second.needs = {};
  return false;
}

std::vector<Dot> Claims::add(const Entries& merged) {
  if (claims_.empty() && env_.index.vector().covers(merged.needs))
    return {{merged.actor, merged.upto}};
  Claim& added = claims_[merged.actor];
  added.upto = merged.upto;
  added.merged = std::max(added.merged, merged.upto);
  added.needs.merge(merged.needs);
  added.backoff_ms = std::clamp(2 * added.backoff_ms, kMinClaimMs, kMaxClaimMs);
  added.until_ms = env_.now.mono_ms + added.backoff_ms;

  // Claims may need each other. Finds the largest set whose needs are met if all of it counts.
  std::vector<Dot> met;
  for (const auto& [actor, claim] : claims_) {
    if (claim.upto > 0) met.push_back({actor, claim.upto});
  }
  VersionVector held;
  do {
    held = env_.index.vector();
    for (const Dot& position : met) held.raise(position);
  } while (std::erase_if(met, [&](const Dot& d) { return !held.covers(claims_[d.actor].needs); }) >
           0);
  for (const Dot& position : met) {
    Claim& claim = claims_[position.actor];
    claim.upto = 0;
    claim.needs = {};
    if (claim.merged <= held.get(position.actor)) claims_.erase(position.actor);
  }
  save();
  return met;
}

// If no peer has more of a log, its holders have lost the rest. Then our part has to count, or they
// would never ask for it.
std::vector<Dot> Claims::expire() {
  std::vector<Dot> expired;
  if (claims_.empty() || peers_.empty()) return expired;
  const bool all_linked = peers_.all_members_linked();
  for (const auto& [actor, claim] : claims_) {
    const bool due = all_linked || env_.now.mono_ms >= claim.until_ms + kMaxClaimMs;
    if (due && !peers_.has_more_of(actor)) expired.push_back({actor, claim.merged});
  }
  for (const Dot& position : expired) claims_.erase(position.actor);
  if (!expired.empty()) save();
  return expired;
}

}  // namespace syncline::core
