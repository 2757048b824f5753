#pragma once
#include <map>

#include "node/replica/peers/gossip.h"
#include "node/replica/tree/tree.h"

namespace syncline::core {

// Measures how far this node is behind: versions that are not on disk yet, and log entries that
// only peers hold. Measuring walks lists, so it happens a few times a second.
class LagMeter {
 public:
  LagMeter(const Env& env, const Gossip& gossip, Trees& trees)
      : env_(env), gossip_(gossip), trees_(trees), start_vector_(env.index.vector()) {}

  // `ready`: the node takes readers, so no balancer waits for the result.
  void measure(bool ready);
  void tick(bool ready);
  void measure_soon() {
    due_ms_ = 0;
    stale_ = true;
  }
  std::uint64_t next_tick_ms() const { return stale_ ? due_ms_ : kNever; }
  bool is_stale() const { return stale_; }

  // True if, as of this tick, the disk has all that this node knew at its start and all of each
  // Peer::catch_up_goal. Measured only while the node is not ready.
  bool has_caught_up() const { return caught_up_ && !stale_; }
  // Returns a Readiness with the figures filled in.
  Readiness figures() const;

 private:
  struct Sample {
    std::uint64_t stuck = 0, lacking_space = 0, delay_ms = 0;
  };
  bool has_pending_goal() const;
  void measure_missing();

  const Env& env_;
  const Gossip& gossip_;
  Trees& trees_;
  const VersionVector start_vector_;
  std::uint64_t due_ms_ = 0;
  bool stale_ = false, caught_up_ = false;
  std::map<FolderId, Sample> samples_;
  Throttle throttle_;  // of measure_missing()
  std::uint64_t missing_ = 0;
  VersionVector watermark_;  // what was missing at watermark_ms_, and still is
  std::uint64_t watermark_ms_ = 0;
};

}  // namespace syncline::core
