#pragma once
#include "node/link/datagram_address.h"
#include "node/loop/clock.h"

namespace syncline {

// Detects two nodes with one peer's keys, as on a copied machine. Undetected, they would replace
// each other's link for ever.
struct CloneDetector {
  static constexpr unsigned kReplacements = 4;        // even, so that the first node keeps the link
  static constexpr std::chrono::seconds kMemory{30};  // a refused clone dials about every 5 s

  // Records that a live link from `old` was replaced by a link from `by`.
  void replaced(const Endpoint& old, const Endpoint& by, Clock::time_point now) {
    if (old == by) return;
    if (now - seen >= kMemory) times = 0;
    seen = now;
    if (++times != kReplacements) return;
    const bool as_before = old == kept;  // the same clone has come back
    kept = as_before ? old : by;
    other = as_before ? by : old;
  }
  bool detected(Clock::time_point now) const {
    return times >= kReplacements && now - seen < kMemory;
  }

  unsigned times = 0;
  Endpoint kept, other;  // once detected: the node that keeps the link, and the refused node
  Clock::time_point seen{}, logged{};
};

}  // namespace syncline
