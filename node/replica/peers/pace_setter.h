#pragma once
#include "node/replica/peers/peers.h"
#include "node/replica/peers/push_window.h"

namespace syncline::core {

// Decides whose acknowledgements move the PushWindow, and so set the pace of a burst.
//
// An upload reaches a peer only after all that was pushed to it before. So the burst waits for the
// slowest peer that can serve users. But a slow line to one server must not delay the others. If
// the faster peers are left without work for too much of the time, the window moves on to them, and
// the slower ones count again once they have caught up with it. A peer that answers barriers always
// counts, because its web requests would wait for its whole queue.
class PaceSetter {
 public:
  PaceSetter(const Env& env, const Peers& peers) : env_(env), peers_(peers) {}

  // Returns the peer up to whose position the window may be released, or null if it need not wait
  // for any. Call at the end of each step. The pointer is valid until that peer's connection ends.
  const Peer* choose(const PushWindow& window);

 private:
  std::uint64_t position_of(const Peer* peer) const { return peer->vector.get(env_.options.actor); }
  bool is_silent(const Peer& peer, std::uint64_t limit_ms) const;
  const Peer* slowest_that_keeps_up(const PushWindow& window);
  bool has_starved_too_long(bool starves);

  const Env& env_;
  const Peers& peers_;
  // A leaky bucket of the time for which the faster peers had no work, as of `measured_ms_`.
  double starved_ms_ = 0;
  std::uint64_t measured_ms_ = 0;
  bool was_starving_ = false;
};

}  // namespace syncline::core
