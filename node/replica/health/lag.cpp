#include "node/replica/health/lag.h"

namespace syncline::core {

constexpr std::uint64_t kReadyIntervalMs = 250, kUnreadyIntervalMs = 50;

void LagMeter::tick(bool ready) {
  stale_ = true;
  if (env_.now.mono_ms >= due_ms_) measure(ready);
}

void LagMeter::measure(bool ready) {
  stale_ = false;
  due_ms_ = env_.now.mono_ms + (ready ? kReadyIntervalMs : kUnreadyIntervalMs);
  samples_.clear();
  for (auto& [id, tree] : trees_) {
    const Problems& problems = tree.folder().problems;
    Sample& sample = samples_[id];
    sample.delay_ms = tree.measure_delay_ms();
    sample.stuck = problems.stuck_count();
    sample.lacking_space =
        std::max<std::size_t>(problems.lacking_space_count(), !tree.disk_refusal().empty());
  }
  caught_up_ = !ready && !has_pending_goal();
  measure_missing();
}

bool LagMeter::has_pending_goal() const {
  if (!any_tree(trees_, [](const Tree& tree) { return tree.folder().counts().pending > 0; }))
    return false;
  return any_tree(trees_, [&](const Tree& tree) {
    return tree.has_pending(start_vector_) || gossip_.peers.any([&](const Peer& peer) {
      return tree.has_pending(peer.catch_up_goal.vector());
    });
  });
}

void LagMeter::measure_missing() {
  std::size_t leads = 0;
  for (const auto& [node, peer] : gossip_.peers) leads += peer.leads.size();
  if (!throttle_.allows(env_, leads)) return;
  const VersionVector& own = env_.index.vector();
  VersionVector missing;
  for (const auto& [node, peer] : gossip_.peers) {
    VersionVector of_peer;
    for (const ActorId& actor : peer.leads) {
      // A log that we refuse because its writer's clock is ahead is not counted as lag, unless our
      // own clock is the wrong one. Otherwise one wrong clock would take all other servers out of
      // service.
      if (!gossip_.clock.refuses(actor, ClockGuard::kRefusalMs) || gossip_.clock.is_behind_all())
        of_peer.raise(actor, peer.vector.get(actor));
    }
    missing.merge(of_peer.beyond(own));
  }
  missing_ = 0;
  for (const auto& [actor, seq] : missing.entries()) missing_ += seq - own.get(actor);
  VersionVector rest;
  for (const auto& [actor, seq] : watermark_.entries()) {
    if (own.get(actor) < seq) rest.raise(actor, std::min(seq, missing.get(actor)));
  }
  if (rest.empty()) watermark_ms_ = env_.now.mono_ms;
  watermark_ = rest.empty() ? missing : rest;
}

Readiness LagMeter::figures() const {
  Readiness figures{.missing = missing_,
                    .missing_ms = watermark_.empty() ? 0 : env_.now.mono_ms - watermark_ms_};
  for (const auto& [id, tree] : trees_) {
    const Sample sample = samples_.contains(id) ? samples_.at(id) : Sample{};
    const std::uint64_t pending = tree.folder().counts().pending;
    const std::uint64_t changes = pending - std::min(pending, sample.stuck);
    figures.folders.push_back(
        {id, changes, changes > 0 ? sample.delay_ms : 0, sample.lacking_space});
  }
  return figures;
}

}  // namespace syncline::core
