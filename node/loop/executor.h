#pragma once
#include <condition_variable>
#include <cstddef>
#include <functional>
#include <list>
#include <map>
#include <mutex>
#include <string>
#include <thread>
#include <unordered_map>
#include <vector>

#include "protocol/priority.h"

namespace syncline {

// Worker threads for file IO. Tasks with the same non-empty strand run one at a time, in order.
// Only one thread may submit tasks, and it must bound their number.
//
// An awaited task passes the ordinary tasks of other strands. Bulk and background tasks never take
// the last free thread, so an upload does not wait for a large file. They take turns, so a transfer
// does not wait for the thousands of tasks of a `chmod -R`.
class Executor {
 public:
  explicit Executor(std::size_t threads);  // at least 2
  ~Executor() { join(); }
  void drop();  // cancels the tasks that have not started
  void join();  // waits for all tasks; run() must not be called afterwards

  void run(std::string strand, Priority priority, std::function<void()> task);

  // Holds submitted tasks back until the outermost scope ends, so that workers are woken only once.
  class Batch {
   public:
    explicit Batch(Executor& executor) : executor_(executor) { ++executor_.batches_; }
    ~Batch() {
      if (--executor_.batches_ == 0) executor_.hand_over();
    }
    Batch(const Batch&) = delete;
    Batch& operator=(const Batch&) = delete;

   private:
    Executor& executor_;
  };

 private:
  struct Task {
    std::string strand;
    Priority priority = Priority::ordinary;
    std::function<void()> work;
  };
  void hand_over();
  void work();
  // With the lock held:
  void make_ready(Task task);
  Priority take_turn();  // returns the most urgent priority that the next task may have
  bool next(Task& task);
  void finish(const Task& task);
  bool prompt_waits() const { return !ready_.empty() && ready_.begin()->first < Priority::bulk; }
  bool bulk_waits() const { return !ready_.empty() && ready_.rbegin()->first >= Priority::bulk; }
  bool bulk_may() const { return bulk_waits() && bulk_running_ + 1 < threads_.size(); }
  bool must_wake();

  std::vector<Task> given_;  // submitted, but held back
  std::size_t batches_ = 0;

  std::mutex mutex_;
  std::condition_variable work_;
  std::size_t asleep_ = 0;
  bool waking_ = false;                  // a worker is waking up, and will wake others if needed
  std::multimap<Priority, Task> ready_;  // tasks of one priority are in the order of arrival
  bool background_was_last_ = false;     // of the two that take turns
  // The waiting tasks of each strand that has a task ready or running.
  std::unordered_map<std::string, std::list<Task>> strands_;
  std::size_t bulk_running_ = 0;
  std::size_t overtaken_ = 0;  // tasks that have overtaken the oldest bulk task
  bool stopping_ = false, dropping_ = false;
  std::vector<std::thread> threads_;
};

}  // namespace syncline
