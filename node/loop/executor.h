#pragma once
#include <condition_variable>
#include <cstddef>
#include <deque>
#include <functional>
#include <list>
#include <mutex>
#include <string>
#include <thread>
#include <unordered_map>
#include <vector>

namespace syncline {

// Worker threads for file IO. Tasks with the same non-empty strand run one at a time, in order.
// Bulk tasks never take the last free thread, so an upload does not wait for a large file. Only one
// thread may submit tasks, and it must bound their number.
class Executor {
 public:
  explicit Executor(std::size_t threads);  // at least 2
  ~Executor() { join(); }
  void drop();  // cancels the tasks that have not started
  void join();  // waits for all tasks; run() must not be called afterwards

  void run(std::string strand, bool bulk, std::function<void()> task);
  // Like run(), but the task passes all waiting tasks of other strands.
  void run_first(std::string strand, std::function<void()> task);
  // Runs a bulk task of a kind that comes by the thousand. These take turns with the other bulk
  // tasks, so that a transfer does not wait for all of them.
  void run_backlog(std::string strand, std::function<void()> task);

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
    bool bulk = false;
    std::function<void()> work;
    bool first = false, backlog = false;
  };
  void hand_over();
  void work();
  // With the lock held:
  void make_ready(Task task);
  bool next(Task& task);
  void finish(const Task& task);
  bool bulk_waits() const { return !bulk_ready_.empty() || !backlog_ready_.empty(); }
  bool bulk_may() const { return bulk_waits() && bulk_running_ + 1 < threads_.size(); }
  bool must_wake();

  std::vector<Task> given_;  // submitted, but held back
  std::size_t batches_ = 0;

  std::mutex mutex_;
  std::condition_variable work_;
  std::size_t asleep_ = 0;
  bool waking_ = false;  // a worker is waking up, and will wake others if needed
  std::deque<Task> ready_, bulk_ready_, backlog_ready_;
  bool backlog_was_last_ = false;   // of the bulk tasks that have begun
  std::ptrdiff_t first_ready_ = 0;  // so many tasks at the front of ready_ are `first`
  // The waiting tasks of each strand that has a task ready or running.
  std::unordered_map<std::string, std::list<Task>> strands_;
  std::size_t bulk_running_ = 0;
  std::size_t overtaken_ = 0;  // tasks that have overtaken the oldest bulk task
  bool stopping_ = false, dropping_ = false;
  std::vector<std::thread> threads_;
};

}  // namespace syncline
