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

void Executor::run(std::string strand, Priority priority, std::function<void()> task) {
  given_.push_back({std::move(strand), priority, std::move(task)});
  if (batches_ == 0) hand_over();
}

void Executor::make_ready(Task task) {
  const Priority priority = task.priority;
  ready_.emplace(priority, std::move(task));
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
  if (waking_ || asleep_ == 0 || (!prompt_waits() && !bulk_may())) return false;
  return waking_ = true;
}

// Prompt tasks go first, but a steady stream of them must not stop the large transfers.
Priority Executor::take_turn() {
  if (prompt_waits() && (!bulk_may() || ++overtaken_ <= kOvertakeMost)) return Priority::awaited;
  overtaken_ = 0;
  background_was_last_ = !ready_.contains(Priority::bulk) ||
                         (!background_was_last_ && ready_.contains(Priority::background));
  return background_was_last_ ? Priority::background : Priority::bulk;
}

bool Executor::next(Task& task) {
  if (!prompt_waits() && !bulk_may()) return false;
  task = std::move(ready_.extract(ready_.lower_bound(take_turn())).mapped());
  bulk_running_ += task.priority >= Priority::bulk;
  return true;
}

void Executor::finish(const Task& task) {
  bulk_running_ -= task.priority >= Priority::bulk;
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
    } else if (stopping_ && ready_.empty() && strands_.empty()) {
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
