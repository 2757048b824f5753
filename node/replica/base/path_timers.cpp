#include "node/replica/base/path_timers.h"

namespace syncline::core {

void PathTimers::check_invariants(InvariantReport& report) const {
  const InvariantCheck expect(report, "PathTimers");
  std::size_t running = 0;
  for (const auto& [path, at_ms] : at_) running += at_ms != kNever;
  expect(running == queue_.size(), "the queue has exactly the running timers");
  for (const auto& [at_ms, path] : queue_) {
    const auto timer = at_.find(path);
    expect(timer != at_.end() && timer->second == at_ms, "a timer is queued at its due time", path);
  }
}

}  // namespace syncline::core
