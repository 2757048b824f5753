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

void LoopScheduler::submit(std::string strand, Queue queue, std::shared_ptr<Task> task) {
  if (queue == Queue::scan && !scan_executor_) scan_executor_.emplace(2);
  Executor& executor = queue == Queue::scan ? *scan_executor_ : executor_;
  // The task is freed on the loop's thread, which allocated it: that saves the allocator a lock.
  auto work = [&loop = loop_, alive = alive_, task = std::move(task)]() mutable {
    task->work();
    loop.post([alive = std::move(alive), task = std::move(task)] {
      if (*alive) task->done();
    });
  };
  if (queue == Queue::first) return executor.run_first(std::move(strand), std::move(work));
  if (queue == Queue::backlog) return executor.run_backlog(std::move(strand), std::move(work));
  executor.run(std::move(strand), queue == Queue::bulk, std::move(work));
}

void LoopScheduler::batch(const std::function<void()>& submitting) {
  const Executor::Batch batch(executor_);
  submitting();
}

}  // namespace syncline
