// When this node holds an actor's log up to some seq. Logs are compacted: who sends one leaves out
// what somebody else has overwritten, and what overwrote it comes with that one's log. Should its
// only holder forget it before that (a loss of power, an old image restored), the overwritten
// version lives again, and a node that had counted it as held would never ask for it.
#include <algorithm>

#include "node/replica/impl.h"

namespace syncline {

std::uint64_t Replica::Impl::taken_upto(const ActorId& actor) const {
  const auto claim = claims.find(actor);
  return std::max(index.vector().get(actor), claim == claims.end() ? 0 : claim->second.upto);
}

void Replica::Impl::take_claim(const Entries& m) {
  if (claims.empty() && index.vector().covers(m.needs)) {  // as nearly always
    index.advance(m.actor, m.upto);
    gaps.erase(m.actor);
    return schedule_announcements(m.actor);
  }
  Claim& claim = claims[m.actor];
  claim.upto = m.upto;
  claim.seen = std::max(claim.seen, m.upto);
  claim.needs.merge(m.needs);
  claim.wait_ms =
      std::clamp<std::uint64_t>(2 * claim.wait_ms, tuning::foreign_gap_ms, tuning::claim_ms_max);
  claim.until_ms = now.mono_ms + claim.wait_ms;
  settle_claims();
}

// Those that wait for each other count together.
void Replica::Impl::settle_claims() {
  std::vector<std::map<ActorId, Claim>::iterator> met;
  for (auto it = claims.begin(); it != claims.end(); ++it)
    if (it->second.upto > 0) met.push_back(it);
  for (std::size_t before = 0; before != met.size();) {
    before = met.size();
    VersionVector held = index.vector();
    for (const auto& it : met) held.raise(it->first, it->second.upto);
    std::erase_if(met, [&held](const auto& it) { return !held.covers(it->second.needs); });
  }
  for (const auto& it : met) {
    Claim& claim = it->second;
    index.advance(it->first, claim.upto);
    gaps.erase(it->first);
    schedule_announcements(it->first);
    claim.upto = 0, claim.needs = {};
    if (claim.seen <= index.vector().get(it->first)) claims.erase(it);
  }
  save_claims();
}

bool Replica::Impl::is_known_beyond(const ActorId& actor, std::uint64_t seq) const {
  return std::any_of(links.begin(), links.end(),
                     [&](const auto& l) { return l.second.vector.get(actor) > seq; });
}

// What was taken in vain, and of which nobody has more: those who had it have forgotten it, and
// would never ask for it.
void Replica::Impl::expire_claims() {
  const std::vector<NodeId>& all = member_ids();
  const bool all_linked = std::all_of(all.begin(), all.end(), [this](const NodeId& m) {
    const auto link = links.find(m);
    return m == options.self || (link != links.end() && link->second.greeted);
  });
  bool any = false;
  for (auto it = claims.begin(); it != claims.end();) {
    const bool due = all_linked || now.mono_ms >= it->second.until_ms + tuning::claim_ms_max;
    if (!due || links.empty() || is_known_beyond(it->first, index.vector().get(it->first))) {
      ++it;
      continue;
    }
    index.advance(it->first, it->second.seen);
    schedule_announcements(it->first);
    it = claims.erase(it), any = true;
  }
  if (any) save_claims();
}

static constexpr const char* kClaims = "claims";

void Replica::Impl::save_claims() {
  Writer w;
  for (const auto& [actor, claim] : claims) w.id(actor), w.u64(claim.seen);
  if (index.meta(kClaims).value_or("") != w.data()) index.put_meta(kClaims, w.data());
}

void Replica::Impl::load_claims() {
  const Bytes saved = index.meta(kClaims).value_or("");
  for (Reader r(saved); r.ok() && r.left() > 0;) {
    const auto actor = r.id<ActorId>();
    const std::uint64_t seen = r.u64();
    if (r.ok() && index.vector().get(actor) < seen)
      claims[actor] = {
          .upto = 0, .seen = seen, .needs = {}, .until_ms = tuning::foreign_gap_ms, .wait_ms = 0};
  }
}

}  // namespace syncline
