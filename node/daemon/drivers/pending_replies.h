#pragma once
#include <map>

#include "node/loop/loop.h"
#include "node/server/control_server.h"

namespace syncline {

// Control requests that wait for the same condition, each with its own deadline.
class PendingReplies {
 public:
  // Calls `on_deadline` when a request times out. That callback should lead to answer().
  PendingReplies(Loop& loop, std::function<void()> on_deadline)
      : alarm_(loop.alarm(std::move(on_deadline))) {}

  bool empty() const { return waiting_.empty(); }
  void add(ControlAnswer answer, std::uint64_t timeout_ms) {
    waiting_.emplace(Clock::now() + std::chrono::milliseconds(timeout_ms), std::move(answer));
    alarm_.set(waiting_.begin()->first);
  }
  void take_all_of(PendingReplies& other) {
    waiting_.merge(other.waiting_);
    if (!empty()) alarm_.set(waiting_.begin()->first);
  }
  // Sends reply() to all requests if `done`, else to those that have timed out. If any remain,
  // `on_deadline` is called no later than `recheck`.
  void answer(bool done, const std::function<Result<ControlReply>()>& reply,
              Clock::time_point recheck = Clock::time_point::max()) {
    while (!empty() && (done || waiting_.begin()->first <= Clock::now()))
      waiting_.extract(waiting_.begin()).mapped()(reply());
    if (!empty()) alarm_.set(std::min(recheck, waiting_.begin()->first));
  }

 private:
  Loop::Alarm& alarm_;
  std::multimap<Clock::time_point, ControlAnswer> waiting_;
};

}  // namespace syncline
