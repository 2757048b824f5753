#pragma once
#include <list>
#include <optional>

#include "node/loop/loop.h"

namespace syncline {

// Runs long work in short steps, between which the loop serves everything else. Unlike a poll()
// from the daemon's turn, the steps go on while the index cannot be written. Loop thread.
class SlicedWork {
 public:
  // Returns the pause until its next call, or nullopt once the work has ended.
  using Step = std::function<std::optional<Clock::duration>()>;
  // The loop polls its sockets only if no timer is due, so no pause is shorter.
  static constexpr Clock::duration kSoon = std::chrono::milliseconds(1);

  explicit SlicedWork(Loop& loop) : alarm_(loop.alarm([this] { run_due(); })) {}

  // Calls `step` for the first time after `pause`.
  void add(Step step, Clock::duration pause = {});

 private:
  struct Work {
    Step step;
    Clock::time_point due;
  };
  void run_due();
  void set_alarm();

  Loop::Alarm& alarm_;
  std::list<Work> works_;  // a step may add to it
};

}  // namespace syncline
