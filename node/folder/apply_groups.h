#pragma once
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <vector>

#include "node/folder/folder_slots.h"
#include "node/folder/new_directories.h"
#include "node/loop/executor.h"
#include "node/loop/loop.h"

namespace syncline {

// What is new in one directory is made in one go: a worker takes all that has come while it was
// awaited, and what comes while it is at it. A new directory is not begun before nothing more has
// come for it for a moment. Lives on the loop's thread.
class ApplyGroups {
 public:
  struct Group {
    std::shared_ptr<OpenFolder> folder;
    PathKey directory;
    std::deque<FileJob> jobs{};  // the directory's own first, where it is new itself
    std::vector<ApplyResult> results{};
  };
  using Done = std::function<void(Group&)>;
  // `done` is called on the loop's thread.
  ApplyGroups(Executor& executor, Loop& loop, Done done)
      : executor_(executor),
        loop_(loop),
        done_(std::move(done)),
        due_(loop.alarm([this] { begin_due(); })) {}

  void add(std::shared_ptr<OpenFolder> folder, PathKey directory, FileJob job);
  // After the jobs that came together.
  void begin_due();
  // Whether more has come, and is left unread until some of them have ended. Then all are begun but
  // the latest ones, together no more than one full group, which it most likely goes on with: what
  // is in one directory may overtake what is in the one before.
  void leave_unread(bool more);
  // For what is to be done at `path` by itself: see NewDirectories. What it has to wait for is
  // begun.
  std::optional<std::string> strand_for(const PathKey& path);

 private:
  static constexpr std::size_t kJobsMax = 256,
                               kBytesMax = 4
                                           << 20;  // of one group: the other workers want some, too
  static constexpr std::chrono::milliseconds kQuiet{5},
      kLongest{50};  // before a new directory is begun
  struct Waiting {
    Group group;
    std::size_t bytes = 0;
    // Until it has begun only the loop's thread knows it.
    bool gathers = true;
    std::size_t jobs_seen = 0;
    Clock::time_point due{}, latest{};
    std::mutex mutex{};
    std::size_t begun = 0;  // of its jobs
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

  Executor& executor_;
  Loop& loop_;
  const Done done_;
  Loop::Alarm& due_;
  NewDirectories new_directories_;
  std::map<PathKey, std::shared_ptr<Waiting>> latest_;  // by directory
  std::vector<std::shared_ptr<Waiting>> gathering_;     // and some that have begun
  bool more_ = false;                                   // has come and is unread
};

}  // namespace syncline
