#pragma once
#include <condition_variable>
#include <deque>
#include <functional>
#include <list>
#include <mutex>
#include <system_error>
#include <thread>

#include "protocol/limits.h"

namespace syncline {

// Connection threads, started on demand up to limits::http_threads. When the queue is full, the
// accepting thread blocks.
class HttpPool {
 public:
  // Idle threads beyond this number exit.
  static constexpr std::size_t kIdleThreads = 16;

  ~HttpPool() { shutdown(); }

  // Returns false if no thread exists and none can be started. One caller at a time.
  bool enqueue(std::function<void()> job) {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [&] { return jobs_.size() < limits::http_queue; });
    join_ended();
    jobs_.push_back(std::move(job));
    if (idle_ < jobs_.size() && threads_.size() < limits::http_threads) add_thread();
    if (threads_.empty()) {
      jobs_.pop_back();
      return false;
    }
    work_.notify_one();
    return true;
  }

  // Finishes the queued jobs and joins the threads. Call after the last enqueue().
  void shutdown() {
    std::unique_lock lock(mutex_);
    ending_ = true;
    work_.notify_all();
    changed_.wait(lock, [&] { return threads_.empty(); });
    join_ended();
  }

 private:
  using Threads = std::list<std::thread>;

  void add_thread() {
    const auto self = threads_.emplace(threads_.end());
    try {
      *self = std::thread([this, self] { work(self); });
    } catch (const std::system_error&) {  // a process limit: use the existing threads
      threads_.erase(self);
    }
  }

  void work(Threads::iterator self) {
    std::unique_lock lock(mutex_);
    while (!jobs_.empty() || (!ending_ && idle_ < kIdleThreads)) {
      ++idle_;
      work_.wait(lock, [&] { return !jobs_.empty() || ending_; });
      --idle_;
      if (jobs_.empty()) break;
      const auto job = std::move(jobs_.front());
      jobs_.pop_front();
      changed_.notify_one();
      lock.unlock();
      job();
      lock.lock();
    }
    ended_.splice(ended_.end(), threads_, self);
    changed_.notify_one();
  }

  // Safe with the mutex held, because ended threads never lock it again.
  void join_ended() {
    for (auto& thread : ended_) thread.join();
    ended_.clear();
  }

  std::mutex mutex_;
  std::condition_variable work_;     // signals a new job or the shutdown
  std::condition_variable changed_;  // signals space in the queue or an ended thread
  std::deque<std::function<void()>> jobs_;
  Threads threads_, ended_;
  std::size_t idle_ = 0;
  bool ending_ = false;
};

}  // namespace syncline
