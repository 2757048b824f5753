#include "node/replica/peers/provisional_logs.h"

namespace syncline::core {

constexpr std::string_view kProvisionalPrefix = "claim/";
constexpr std::uint64_t kMinProvisionalMs = 2'000, kMaxProvisionalMs = 60'000;

static Bytes provisional_key(const ActorId& actor) {
  return Bytes(kProvisionalPrefix).append(actor.view());
}

ProvisionalLogs::ProvisionalLogs(Env& env, const Peers& peers) : env_(env), peers_(peers) {
  for (const auto& [name, value] : env.index.metas(kProvisionalPrefix)) {
    Reader key(BytesView(name).substr(kProvisionalPrefix.size())), in(value);
    const auto actor = key.id<ActorId>();
    const std::uint64_t merged = in.varint();
    if (key.done() && env.index.vector().get(actor) < merged)
      parts_[actor] = {.merged = merged, .until_ms = kMinProvisionalMs, .is_saved = true};
  }
}

void ProvisionalLogs::Part::withdraw() {
  upto = 0;
  needs = {};
  sources.clear();
}

void ProvisionalLogs::erase(const ActorId& actor) {
  if (parts_.at(actor).is_saved) env_.discard(provisional_key(actor));
  parts_.erase(actor);
}

std::uint64_t ProvisionalLogs::taken_upto(const ActorId& actor) const {
  const auto part = parts_.find(actor);
  return std::max(env_.index.vector().get(actor), part == parts_.end() ? 0 : part->second.upto);
}

bool ProvisionalLogs::keep_waiting(const ActorId& actor, std::uint64_t seq) {
  const auto it = parts_.find(actor);
  if (it == parts_.end() || it->second.upto < seq) return false;
  if (env_.now.mono_ms < it->second.until_ms || !it->second.sources.empty()) return true;
  it->second.withdraw();
  return false;
}

void ProvisionalLogs::on_link_down(const NodeId& node) {
  if (sources_.erase(node) == 0) return;
  for (auto& [actor, part] : parts_) {
    if (part.sources.contains(node)) part.withdraw();
  }
}

void ProvisionalLogs::add_source(const Peer& sender, const VersionVector& listed) {
  Source& source = sources_[sender.node];
  source.listed.merge(listed);
  if (std::exchange(source.announces, sender.announces) == sender.announces) return;
  source.announced = sender.vector.beyond(env_.index.vector());
  source.listed = source.listed.beyond(sender.vector);
}

// Returns the number of logs that find_met() looks at.
std::size_t ProvisionalLogs::size() const {
  std::size_t logs = parts_.size();
  for (const auto& [node, source] : sources_)
    logs = std::max(logs, source.announced.size() + source.listed.size());
  return logs;
}

VersionVector ProvisionalLogs::add(const Peer& sender, const Entries& merged) {
  Part& part = parts_[merged.actor];
  part.upto = merged.upto;
  part.merged = std::max(part.merged, merged.upto);
  part.backoff_ms = std::clamp(2 * part.backoff_ms, kMinProvisionalMs, kMaxProvisionalMs);
  part.until_ms = env_.now.mono_ms + part.backoff_ms;
  if (merged.needs_announced) {
    part.sources.insert(sender.node);
    add_source(sender, merged.needs);
  } else {
    part.needs.merge(merged.needs);
  }

  VersionVector met;
  if (size() <= env_.options.gossip.few_logs)
    met = find_met();
  else if (part.sources.empty() && env_.index.vector().covers(part.needs))
    met.raise(merged.actor, merged.upto);  // with this many logs, only tick() checks them all
  count(met);
  if (const auto rest = parts_.find(merged.actor); rest != parts_.end()) {
    Writer out;
    out.varint(rest->second.merged);
    env_.save(provisional_key(merged.actor), out.data());
    rest->second.is_saved = true;
  }
  return met;
}

// Returns the positions of the received logs that may enter the version vector, because the other
// logs that they depend on are here too. Logs may depend on each other, so this starts with all of
// them, and removes those with unmet needs until the set is stable.
VersionVector ProvisionalLogs::find_met() const {
  VersionVector met;
  for (const auto& [actor, part] : parts_) met.raise(actor, part.upto);
  const auto is_met = [&](const VersionVector& needs) {
    return met.covers(needs.beyond(env_.index.vector()));
  };
  for (std::size_t before = 0; before != met.size();) {
    before = met.size();
    std::set<NodeId> met_sources;
    for (const auto& [node, source] : sources_) {
      if (is_met(source.announced) && is_met(source.listed)) met_sources.insert(node);
    }
    VersionVector rest;
    for (const auto& [actor, upto] : met.entries()) {
      const Part& part = parts_.at(actor);
      if (std::ranges::includes(met_sources, part.sources) && is_met(part.needs))
        rest.raise(actor, upto);
    }
    met = std::move(rest);
  }
  return met;
}

// Stops tracking these log positions, because they are about to enter the version vector.
void ProvisionalLogs::count(const VersionVector& positions) {
  for (const auto& [actor, seq] : positions.entries()) {
    Part& part = parts_.at(actor);
    part.withdraw();
    if (part.merged <= seq) erase(actor);
  }
  if (parts_.empty()) sources_.clear();
}

VersionVector ProvisionalLogs::tick() {
  if (parts_.empty() || !throttle_.allows(env_, size())) return {};
  VersionVector positions = find_met();
  if (positions.empty()) positions = expire();
  count(positions);
  return positions;
}

// Returns the waiting logs that no peer can supply any more, because the nodes that had them have
// lost them. Our part must then enter the version vector although its needs are not met, or the
// peers would never ask us for it.
VersionVector ProvisionalLogs::expire() const {
  VersionVector expired;
  if (peers_.empty()) return expired;
  const bool all_linked = peers_.all_members_linked();
  for (const auto& [actor, part] : parts_) {
    const bool due = all_linked || env_.now.mono_ms >= part.until_ms + kMaxProvisionalMs;
    if (due && !peers_.has_more_of(actor)) expired.raise(actor, part.merged);
  }
  return expired;
}

void ProvisionalLogs::check_invariants(InvariantReport& report) const {
  const InvariantCheck expect(report, "ProvisionalLogs");
  for (const auto& [actor, part] : parts_) {
    expect(part.upto <= part.merged, "a provisional part is merged into the index");
    for (const NodeId& source : part.sources)
      expect(sources_.contains(source), "the sources that a part needs are listed");
  }
}

}  // namespace syncline::core
