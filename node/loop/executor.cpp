#include "node/loop/executor.h"

#include <algorithm>
#include <utility>

namespace syncline {

constexpr std::size_t kOvertakeMost = 8;  // tasks before a bulk one that could run

Executor::Executor(std::size_t threads) {
  for (std::size_t i = 0; i < std::max<std::size_t>(threads, 2); ++i)
    threads_.emplace_back([this] { work(); });
}

void Executor::drop() {
  const std::lock_guard lock(mutex_);
  dropping_ = true;
}

void Executor::join() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  work_.notify_all();
  for (std::thread& t : threads_) {
    if (t.joinable()) t.join();
  }
}

void Executor::run(std::string strand, bool bulk, std::function<void()> task) {
  given_.push_back({std::move(strand), bulk, std::move(task)});
  if (batches_ == 0) hand_over();
}

void Executor::run_first(std::string strand, std::function<void()> task) {
  given_.push_back({std::move(strand), false, std::move(task), true});
  if (batches_ == 0) hand_over();
}

void Executor::run_backlog(std::string strand, std::function<void()> task) {
  given_.push_back({std::move(strand), true, std::move(task), false, true});
  if (batches_ == 0) hand_over();
}

void Executor::make_ready(Task task) {
  if (task.first)
    ready_.insert(ready_.begin() + first_ready_++, std::move(task));
  else
    (task.backlog ? backlog_ready_ : task.bulk ? bulk_ready_ : ready_).push_back(std::move(task));
}

void Executor::hand_over() {
  std::unique_lock lock(mutex_);
  for (Task& task : given_) {
    if (!task.strand.empty()) {
      const auto [it, idle] = strands_.try_emplace(task.strand);
      if (!idle) {
        it->second.push_back(std::move(task));
        continue;
      }
    }
    make_ready(std::move(task));
  }
  const bool wake = must_wake();
  lock.unlock();
  given_.clear();
  if (wake) work_.notify_one();
}

// Wakes one thread at a time: tasks come in bursts, and most take less time than a wake-up. The
// caller notifies after unlocking, so that the woken thread does not block on the lock.
bool Executor::must_wake() {
  if (waking_ || asleep_ == 0 || (ready_.empty() && !bulk_may())) return false;
  return waking_ = true;
}

bool Executor::next(Task& task) {
  // Others go first, but a steady stream of them must not stop the large transfers.
  if (!ready_.empty() && (!bulk_may() || ++overtaken_ <= kOvertakeMost)) {
    task = std::move(ready_.front());
    ready_.pop_front();
    first_ready_ -= task.first;
    return true;
  }
  if (!bulk_may()) return false;
  overtaken_ = 0;
  backlog_was_last_ = bulk_ready_.empty() || (!backlog_was_last_ && !backlog_ready_.empty());
  std::deque<Task>& queue = backlog_was_last_ ? backlog_ready_ : bulk_ready_;
  task = std::move(queue.front());
  queue.pop_front();
  ++bulk_running_;
  return true;
}

void Executor::finish(const Task& task) {
  bulk_running_ -= task.bulk;
  if (stopping_) work_.notify_all();  // it may have been the last
  if (task.strand.empty()) return;
  const auto it = strands_.find(task.strand);
  if (it->second.empty()) {
    strands_.erase(it);
    return;
  }
  Task following = std::move(it->second.front());
  it->second.pop_front();
  make_ready(std::move(following));
}

void Executor::work() {
  std::unique_lock lock(mutex_);
  Task task;
  while (true) {
    if (next(task)) {
      const bool wake = must_wake(), runs = !dropping_;
      lock.unlock();
      if (wake) work_.notify_one();
      if (runs) task.work();
      task.work = nullptr;
      lock.lock();
      finish(task);
    } else if (stopping_ && ready_.empty() && !bulk_waits() && strands_.empty()) {
      return;
    } else {
      ++asleep_;
      work_.wait(lock);
      --asleep_;
      waking_ = false;
    }
  }
}

}  // namespace syncline
