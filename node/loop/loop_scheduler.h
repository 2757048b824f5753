#pragma once
#include <vector>

#include "node/loop/executor.h"
#include "node/loop/loop.h"
#include "node/loop/scheduler.h"

namespace syncline {

// The daemon's WorkScheduler: the steady clock, libuv's timers and real threads.
// `loop` and `executor` must outlive it, and `loop` must outlive the executor's tasks.
class LoopScheduler final : public WorkScheduler {
 public:
  LoopScheduler(Loop& loop, Executor& executor) : loop_(loop), executor_(executor) {}
  // Waits for the slice of a scan that is running.
  ~LoopScheduler() override;

  Clock::time_point now() const override { return Clock::now(); }
  Timer add_timer(std::function<void()> expired) override;
  void set_timer(Timer timer, Clock::time_point when) override { alarms_[timer]->set(when); }
  void next_turn(std::function<void()> then) override;
  void submit(std::string strand, Priority priority, std::shared_ptr<Task> task) override;
  void submit_scan(std::shared_ptr<Task> task) override;
  void batch(const std::function<void()>& submitting) override;

 private:
  std::function<void()> work_of(std::shared_ptr<Task> task);

  Loop& loop_;
  Executor& executor_;
  std::optional<Executor> scan_executor_;  // started by the first scan
  std::vector<Loop::Alarm*> alarms_;
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace syncline
