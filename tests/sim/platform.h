#pragma once
#include <deque>
#include <map>

#include "node/folder/change_detector.h"
#include "tests/sim/random.h"
#include "tests/sim/world.h"

// What the real change detection and job runner stand on in the simulator.
namespace syncline::sim {

// Timers and workers in simulated time. A task waits a random time before and after its work.
class SimScheduler final : public WorkScheduler {
 public:
  // Calls the task's work(). The process may die in it, which destroys the scheduler.
  using RunWork = std::function<void(Task& task)>;
  SimScheduler(World& world, Random& random, RunWork run_work)
      : world_(world), random_(random), run_work_(std::move(run_work)) {}

  Clock::time_point now() const override;
  Timer add_timer(std::function<void()> expired) override;
  void set_timer(Timer timer, Clock::time_point when) override;
  void next_turn(std::function<void()> then) override;
  void submit(std::string strand, Priority priority, std::shared_ptr<Task> task) override;

  // Returns the number of reads, scans and jobs that have not ended.
  std::size_t running() const { return running_; }
  bool is_busy(const std::string& strand) const;

 private:
  struct Strand {
    std::uint64_t work_us = 0, done_us = 0;  // of its last task
  };
  struct Alarm {
    std::function<void()> expired;
    Clock::time_point when = kNever;
  };
  template <class What>
  void at(std::uint64_t us, What what);

  World& world_;
  Random& random_;
  const RunWork run_work_;
  std::deque<Alarm> alarms_;
  std::map<std::string, Strand> strands_;
  // Held here and not in the event queue, so that open files end with the process.
  std::map<std::uint64_t, std::shared_ptr<Task>> tasks_;
  std::map<std::uint64_t, std::function<void()>> turns_;
  std::uint64_t last_id_ = 0;
  std::size_t running_ = 0;
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>();
};

// The disk in memory, and in inotify's place a queue of events that is read after a random delay.
class SimPlatform final : public FolderPlatform, private Watcher {
 public:
  SimPlatform(FileSystem& disk, WorkScheduler& scheduler);
  // Queues an event, if the folder is watched. The queue is read `delay_us` after its first event.
  void report(WatchEvent event, std::uint64_t delay_us);
  // Has the next read of the queue report that events were lost, without waking the reader.
  void overflow() { has_overflowed_ = true; }

  Result<std::shared_ptr<FileSystem>> open_disk() override;
  Result<Watcher*> start_watching(const FileSystem&, std::function<std::size_t()> drain) override;
  void stop_watching() override;

 private:
  int fd() const override { return -1; }
  bool drain(const Sink& sink, std::size_t budget) override;
  bool settled() const override { return true; }
  WatchHealth health() const override { return {}; }
  bool reports_writes() const override { return true; }
  void refresh() override {}

  FileSystem& disk_;
  WorkScheduler& scheduler_;
  const WorkScheduler::Timer read_timer_;
  std::function<std::size_t()> drain_;  // null while the folder is not watched
  std::deque<WatchEvent> events_;
  bool has_overflowed_ = false;
};

}  // namespace syncline::sim
