#include "node/replica/peers/pace_setter.h"

#include "protocol/rule.h"

namespace syncline::core {

// A peer that has acknowledged nothing for this long hangs, and does not count. One with barriers
// loses its privilege sooner, because it holds up all others. A busy disk answers within that time.
constexpr std::uint64_t kHungPeerMs = kRequestTimeoutMs, kHungBarrierPeerMs = 2'000;
// The faster peers may be without work for a third of the time, and for this long at once. Equal
// servers differ by less than that, when they compete for the writer's line.
constexpr double kMaxStarvedMs = 60, kStarvedLeakRate = 0.5;

bool PaceSetter::is_silent(const Peer& peer, std::uint64_t limit_ms) const {
  return !peer.push.flights.empty() && env_.now.mono_ms >= peer.push.acknowledged_ms + limit_ms;
}

const Peer* PaceSetter::choose(const PushWindow& window) {
  const Peer* chosen = slowest_that_keeps_up(window);
  for (const auto& [node, peer] : peers_) {
    if (peer.role.takes_visitors && peer.push.on && !is_silent(peer, kHungBarrierPeerMs) &&
        (!chosen || position_of(&peer) < position_of(chosen)))
      chosen = &peer;
  }
  return chosen;
}

const Peer* PaceSetter::slowest_that_keeps_up(const PushWindow& window) {
  std::vector<const Peer*> counted;
  for (const auto& [node, peer] : peers_) {
    if (peer.ready && !peer.role.archive && peer.push.on && !is_silent(peer, kHungPeerMs))
      counted.push_back(&peer);
  }
  if (counted.empty()) return nullptr;
  std::ranges::sort(counted, std::greater(), [this](const Peer* p) { return position_of(p); });
  while (counted.size() > 1 && position_of(counted.back()) < window.released_seq())
    counted.pop_back();
  // Among many equal peers, some are always ahead by chance. So a third of them has to starve.
  const Peer* const faster = counted[(counted.size() - 1) / 3];
  const bool is_delayed = has_starved_too_long(window.starves(position_of(faster)));
  return RULE(slow_peer_is_left_behind, is_delayed) ? faster : counted.back();
}

bool PaceSetter::has_starved_too_long(bool starves) {
  const std::uint64_t now_ms = env_.now.mono_ms;
  const auto elapsed_ms = static_cast<double>(now_ms - std::exchange(measured_ms_, now_ms));
  const double rate = std::exchange(was_starving_, starves) ? 1 : -kStarvedLeakRate;
  starved_ms_ = std::max(starved_ms_ + rate * elapsed_ms, 0.0);
  if (starved_ms_ < kMaxStarvedMs) return false;
  starved_ms_ = 0;
  return true;
}

}  // namespace syncline::core
