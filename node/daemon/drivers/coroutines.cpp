#include "node/daemon/drivers/coroutines.h"

namespace syncline {

void Coroutines::Wait::await_suspend(std::coroutine_handle<> suspended) {
  caller = suspended;
  owner.waits_.push_back(this);
  owner.wake_in(kSoon);
}

Coroutines::Wait Coroutines::until(std::function<bool()> is_met,
                                   std::optional<Clock::duration> timeout) {
  const auto deadline = timeout ? Clock::now() + *timeout : Clock::time_point::max();
  return {{}, *this, std::move(is_met), deadline};
}

Coroutines::Wait Coroutines::pause(Clock::duration time) {
  return until([] { return false; }, time);
}

void Coroutines::wake_in(Clock::duration time) {
  const Clock::time_point when = Clock::now() + std::max(time, kSoon);
  if (when < due_) alarm_.set(due_ = when);
}

void Coroutines::poll() {
  due_ = Clock::time_point::max();
  for (Wait* wait : std::exchange(waits_, {})) {
    wait->was_met = wait->is_met();
    if (wait->was_met || Clock::now() >= wait->deadline) {
      wait->caller.resume();
      wake_in(kSoon);  // it may have met a condition that was tested before
    } else {
      waits_.push_back(wait);
      if (wait->deadline < due_) wake_in(wait->deadline - Clock::now());
    }
  }
  kept_.remove_if([](const Async<bool>& each) { return each.is_done(); });
}

}  // namespace syncline
