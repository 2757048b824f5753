#pragma once
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "node/loop/clock.h"
#include "protocol/priority.h"

namespace syncline {

// Time, timers and worker threads, for code that the simulator runs as well as the daemon.
// Every method is called on the loop's thread, and so is every callback except a task's work.
// No callback starts on the loop's thread after the scheduler was destroyed.
class WorkScheduler {
 public:
  using Timer = std::size_t;
  static constexpr Clock::time_point kNever = Clock::time_point::max();

  struct Task {
    virtual ~Task() = default;
    virtual void work() = 0;  // on a worker; it may outlive whoever ordered it
    virtual void done() = 0;
  };

  virtual ~WorkScheduler() = default;
  virtual Clock::time_point now() const = 0;
  // Returns a timer that is not set. It lives as long as the scheduler.
  virtual Timer add_timer(std::function<void()> expired) = 0;
  // Replaces the timer's time. kNever cancels it.
  virtual void set_timer(Timer timer, Clock::time_point when) = 0;
  // Calls `then` after a whole turn of the loop. By then the replica has taken the events that were
  // queued before, unless the index cannot be written.
  virtual void next_turn(std::function<void()> then) = 0;
  // Tasks of one strand run and end in the order given. An empty strand orders nothing. Executor
  // says what each priority means to a worker.
  virtual void submit(std::string strand, Priority priority, std::shared_ptr<Task> task) = 0;
  // Submits a slice of a scan. It takes no worker from other tasks, and never outlives the
  // scheduler.
  virtual void submit_scan(std::shared_ptr<Task> task) {
    submit("", Priority::ordinary, std::move(task));
  }
  // Calls `submitting` at once, and wakes the workers only once for all of its tasks.
  virtual void batch(const std::function<void()>& submitting) { submitting(); }

  // Submits a task that calls `work()` on a worker, and then `done(result)`.
  template <class Work, class Done>
  void run(std::string strand, Priority priority, Work work, Done done) {
    submit(std::move(strand), priority, make_task(std::move(work), std::move(done)));
  }
  template <class Work, class Done>
  void run_scan(Work work, Done done) {
    submit_scan(make_task(std::move(work), std::move(done)));
  }

 private:
  template <class Work, class Done>
  static std::shared_ptr<Task> make_task(Work work, Done done) {
    struct Call final : Task {
      Call(Work&& w, Done&& d) : first(std::move(w)), then(std::move(d)) {}
      void work() override { result.emplace(first()); }
      void done() override { then(*std::move(result)); }
      Work first;
      Done then;
      std::optional<std::invoke_result_t<Work&>> result;
    };
    return std::make_shared<Call>(std::move(work), std::move(done));
  }
};

}  // namespace syncline
