#pragma once
#include "node/replica/base/env.h"

namespace syncline::core {

// Spaces out a repeated pass over logs. A pass over few logs may run at every step. A pass over
// many waits in proportion to their number, so it takes a small share of the time however many
// there are. With a pass at every step, a join after 1,000 restarts took 25 CPU seconds.
class Throttle {
 public:
  // True if a pass over so many logs may run now. Counts that pass as done.
  bool allows(const Env& env, std::size_t logs) {
    if (logs > env.options.gossip.few_logs && last_ms_ &&
        env.now.mono_ms < *last_ms_ + logs / kLogsPerMs)
      return false;
    last_ms_ = env.now.mono_ms;
    return true;
  }

 private:
  static constexpr std::size_t kLogsPerMs = 32;  // of the pause; a pass does about 1,000
  std::optional<std::uint64_t> last_ms_;
};

}  // namespace syncline::core
