#pragma once
#include "node/link/datagram_address.h"
#include "node/loop/clock.h"
#include "protocol/bytes.h"

namespace syncline {

// The session in the inits of a node that was refused as a clone. They ask for no link, and only
// tell the peer that the clone is still running. The number of a real session is odd.
inline constexpr std::uint64_t kRefusedCloneSession = 2;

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
    if (old != kept) kept = by;  // otherwise the same clone has come back
  }
  bool detected(Clock::time_point now) const {
    return times >= kReplacements && now - seen < kMemory;
  }

  // An init from another address while a link is up. It is refused only if the peer then answers a
  // challenge on that link, because anybody on the path can delay all other datagrams. The answer
  // proves nothing about a later init, which the peer may send after it has lost the link. And if
  // this init was a delayed one of the peer's own, the peer has abandoned it, and ignores the
  // refusal.
  struct Contest {
    std::uint64_t link = 0;
    UdpRoute caller;
    Bytes refusal;  // the datagram that refuses this init
  };

  // Returns whether a node at `other` has been refused, or has said so, a moment ago.
  bool has_refused(Clock::time_point now) const { return refused && now - *refused < kMemory; }

  unsigned times = 0;
  Endpoint kept, other;  // the node that keeps the link once detected(), and the refused node
  Clock::time_point seen{}, logged{};
  std::optional<Clock::time_point> refused;
  std::optional<Contest> contest;      // the latest one
  std::uint64_t notice_timestamp = 0;  // the newest in an init with kRefusedCloneSession
};

}  // namespace syncline
