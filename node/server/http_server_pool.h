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

// Threads for connections, made when they are needed, at most limits::http_threads. httplib's own
// pool queues without a bound; here a full queue blocks the accepting thread, and the kernel's
// backlog bounds the rest.
class HttpPool {
 public:
  // Kept for the next connections; what a burst took beyond them ends.
  static constexpr std::size_t kIdleThreads = 16;

  ~HttpPool() { shutdown(); }

  // False: there is no thread, and the system gives none. One caller at a time.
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

  // Runs what is queued, then ends the threads. After the last enqueue.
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
    } catch (const std::system_error&) {  // a limit of processes: those that there are must do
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

  // They have let go of the mutex for good.
  void join_ended() {
    for (auto& thread : ended_) thread.join();
    ended_.clear();
  }

  std::mutex mutex_;
  std::condition_variable work_;  // for the threads: a job, or the end
  std::condition_variable
      changed_;  // for the caller: room in the queue, or a thread that has ended
  std::deque<std::function<void()>> jobs_;
  Threads threads_, ended_;
  std::size_t idle_ = 0;
  bool ending_ = false;
};

}  // namespace syncline
