#include "node/loop/loop_scheduler.h"

namespace syncline {

LoopScheduler::~LoopScheduler() {
  *alive_ = false;
  for (Loop::Alarm* alarm : alarms_) alarm->set(kNever);
}

WorkScheduler::Timer LoopScheduler::add_timer(std::function<void()> expired) {
  alarms_.push_back(&loop_.alarm(std::move(expired)));
  return alarms_.size() - 1;
}

// Posts twice: the first may run before the loop's next before_wait().
void LoopScheduler::next_turn(std::function<void()> then) {
  loop_.post([&loop = loop_, alive = alive_, then = std::move(then)] {
    loop.post([alive, then] {
      if (*alive) then();
    });
  });
}

// The task is freed on the loop's thread, which allocated it: that saves the allocator a lock.
std::function<void()> LoopScheduler::work_of(std::shared_ptr<Task> task) {
  return [&loop = loop_, alive = alive_, task = std::move(task)]() mutable {
    task->work();
    loop.post([alive = std::move(alive), task = std::move(task)] {
      if (*alive) task->done();
    });
  };
}

void LoopScheduler::submit(std::string strand, Priority priority, std::shared_ptr<Task> task) {
  executor_.run(std::move(strand), priority, work_of(std::move(task)));
}

void LoopScheduler::submit_scan(std::shared_ptr<Task> task) {
  if (!scan_executor_) scan_executor_.emplace(2);
  scan_executor_->run("", Priority::ordinary, work_of(std::move(task)));
}

void LoopScheduler::batch(const std::function<void()>& submitting) {
  const Executor::Batch batch(executor_);
  submitting();
}

}  // namespace syncline
