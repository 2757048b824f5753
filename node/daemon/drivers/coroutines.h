#pragma once
#include <list>

#include "node/loop/async.h"
#include "node/loop/loop.h"

namespace syncline {

// Owns the coroutines that nobody awaits, and lets all coroutines wait for a condition or a time.
// Loop thread.
class Coroutines {
 public:
  // The loop polls its sockets only if no timer is due, so no pause is shorter.
  static constexpr Clock::duration kSoon = std::chrono::milliseconds(1);

  // Awaiting it returns whether the condition was met before the deadline.
  struct Wait : std::suspend_always {
    Coroutines& owner;
    std::function<bool()> is_met;
    Clock::time_point deadline;
    std::coroutine_handle<> caller{};
    bool was_met = false;

    void await_suspend(std::coroutine_handle<> suspended);
    bool await_resume() const { return was_met; }
  };

  explicit Coroutines(Loop& loop) : alarm_(loop.alarm([] {})) {}  // only causes a turn

  // The condition is tested in every turn from the next on, after the replica has taken its events.
  Wait until(std::function<bool()> is_met, std::optional<Clock::duration> timeout = {});
  // Lets the loop serve everything else, between two slices of long work.
  Wait pause(Clock::duration time = kSoon);
  // Has the conditions tested again after this time at the latest.
  void wake_in(Clock::duration time);
  void keep(Async<bool> coroutine) { kept_.push_back(std::move(coroutine)); }
  void poll();  // call every turn, even while the index cannot be written

 private:
  Loop::Alarm& alarm_;
  Clock::time_point due_ = Clock::time_point::max();  // of `alarm_`
  std::vector<Wait*> waits_;                          // each lies in its coroutine's frame
  std::list<Async<bool>> kept_;
};

}  // namespace syncline
