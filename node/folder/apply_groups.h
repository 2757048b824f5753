#pragma once
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <vector>

#include "node/folder/file_jobs.h"
#include "node/folder/folder_slots.h"
#include "node/folder/new_directories.h"
#include "node/loop/scheduler.h"

namespace syncline {

// Creates the new files of one directory in batches. A worker takes whatever is queued when it
// starts, and keeps taking until the queue is empty. A new directory waits a moment for its files.
// Loop thread.
class ApplyGroups {
 public:
  struct Group {
    std::shared_ptr<OpenFolder> folder;
    PathKey directory;
    std::deque<FileJob> jobs{};  // a new directory's own job comes first
    std::vector<ApplyResult> results{};
  };
  using Done = std::function<void(Group&)>;
  // `done` is called on the loop's thread.
  ApplyGroups(WorkScheduler& scheduler, std::shared_ptr<JobWorker> worker, Done done)
      : scheduler_(scheduler),
        worker_(std::move(worker)),
        done_(std::move(done)),
        due_(scheduler.add_timer([this] { begin_due(); })) {}

  // Queues a job for which new_in() has returned `directory`.
  void add(std::shared_ptr<OpenFolder> folder, PathKey directory, FileJob job);
  // Starts the groups that have waited long enough. Call it after each batch of jobs.
  void begin_due();
  // Returns the strand for a single job at `path` if a directory above it is being made, and starts
  // that directory's group.
  std::optional<std::string> strand_for(const PathKey& path);

 private:
  // The limits of one group leave work for the other workers.
  static constexpr std::size_t kJobsMax = 256, kBytesMax = 4 << 20;
  // A new directory starts after so long without a new job, and at the latest.
  static constexpr std::chrono::milliseconds kQuiet{5}, kLongest{50};
  struct Waiting {
    Group group;
    std::size_t bytes = 0;
    bool gathers = true;  // no worker knows the group yet
    std::size_t jobs_seen = 0;
    Clock::time_point due{}, latest{};
    std::mutex mutex{};
    std::size_t begun = 0;  // jobs that the worker has taken
    bool closed = false;
  };
  static bool is_full(const Waiting& waiting) {
    return waiting.group.jobs.size() >= kJobsMax || waiting.bytes >= kBytesMax;
  }
  static bool join(Waiting& waiting, FileJob& job);
  static std::vector<const ApplyRequest*> next(Waiting& waiting);
  bool is_due(Waiting& waiting, Clock::time_point now) const;
  void begin(const std::shared_ptr<Waiting>& waiting);
  void ended(Waiting& waiting);

  WorkScheduler& scheduler_;
  const std::shared_ptr<JobWorker> worker_;
  const Done done_;
  const WorkScheduler::Timer due_;
  NewDirectories new_directories_;
  std::map<PathKey, std::shared_ptr<Waiting>> latest_;  // by directory
  std::vector<std::shared_ptr<Waiting>> gathering_;     // may include groups that have started
};

}  // namespace syncline
