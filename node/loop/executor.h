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

// Worker threads for file work. Tasks of one strand run in the order they were given, one at a
// time; an empty strand orders nothing. Bulk tasks never take the last free thread, so that an
// upload does not wait for a large file. Queues are bounded by the callers (the replica's works,
// the intake's looks in flight). Tasks are given by one thread.
class Executor {
 public:
  explicit Executor(std::size_t threads);  // at least 2
  ~Executor() { join(); }
  void drop();  // what has not begun by now never will
  void join();  // returns when all that was given has ended; no more may be given

  void run(std::string strand, bool bulk, std::function<void()> task);

  // What is given while one lives is handed to the threads when the last one ends: they are
  // disturbed once, and not with each task.
  class Together {
   public:
    explicit Together(Executor& executor) : executor_(executor) { ++executor_.together_; }
    ~Together() {
      if (--executor_.together_ == 0) executor_.hand_over();
    }
    Together(const Together&) = delete;
    Together& operator=(const Together&) = delete;

   private:
    Executor& executor_;
  };

 private:
  struct Task {
    std::string strand;
    bool bulk = false;
    std::function<void()> work;
  };
  void hand_over();
  void work();
  // With the lock held:
  bool next(Task& task);
  void finish(const Task& task);
  bool bulk_may() const { return !bulk_ready_.empty() && bulk_running_ + 1 < threads_.size(); }
  bool must_wake();

  std::vector<Task> given_;  // and not handed over yet
  std::size_t together_ = 0;

  std::mutex mutex_;
  std::condition_variable work_;
  std::size_t asleep_ = 0;
  bool waking_ = false;  // one was told to, and will see to it that others are if there is more
                         // than it can take
  std::deque<Task> ready_, bulk_ready_;
  std::unordered_map<std::string, std::list<Task>>
      strands_;  // a strand in here has a task ready or running
  std::size_t bulk_running_ = 0;
  std::size_t overtaken_ = 0;  // tasks that went before a bulk one, since the last of those
  bool stopping_ = false, dropping_ = false;
  std::vector<std::thread> threads_;
};

}  // namespace syncline
