#pragma once
#include <map>

#include "node/replica/applier/backlog.h"

namespace syncline::core {

// Retries the paths whose version could not be applied, with exponential back-off. A path stays
// listed during its next attempt, so that the back-off grows until it succeeds. Each listed path
// must have a running timer, a task in the Applier, or a place in the queue of downloads
// (TransferQueue), or it would never be retried.
class Retries {
 public:
  Retries(const FolderScope& folder, const Tasks& tasks, Backlog& backlog)
      : folder_(folder), tasks_(tasks), backlog_(backlog) {}

  bool contains(const std::string& path) const { return entries_.contains(path); }
  // True if the path is listed, and does not just wait for the TransferQueue.
  bool is_backing_off(const std::string& path) const {
    return contains(path) && !entries_.at(path).queued;
  }
  unsigned failures(const std::string& path) const {
    return contains(path) ? entries_.at(path).failures : 0;
  }
  // Returns since when the path has been waiting to be applied, or `otherwise` if it is not listed.
  std::uint64_t since_ms(const std::string& path, std::uint64_t otherwise) const {
    return contains(path) ? entries_.at(path).since_ms : otherwise;
  }
  // Returns the earliest since_ms() of the paths that `syncline status` does not list as lasting
  // failures, or kNever.
  std::uint64_t oldest_ms() const;

  // Counts a failure and sets the path's timer. If the list is full, the Backlog, which walks over
  // all unapplied versions, retries the path instead.
  void add(const std::string& path, std::uint64_t min_delay_ms = kMinRetryMs);
  // Counts a download that has vanished from the disk, and returns how many have since the back-off
  // was last reset. Call add() next.
  unsigned count_lost_download(const std::string& path);
  void erase(const std::string& path);
  // Resets the back-off of one waiting path, or of all paths: the obstacle may be gone. A directory
  // goes on waiting while tasks below it keep ending.
  void expedite(const std::string& path);
  void expedite_all();

  // Notes whether the path waits for the TransferQueue, which then starts its next attempt. Such a
  // path needs no timer.
  void set_queued(const std::string& path, bool queued);

  // Returns the paths whose timer has expired. The caller tries each, and then calls rearm() for
  // it.
  std::vector<std::string> take_due() { return timers_.take_due(folder_.now_ms()); }
  // Restarts the timer of a listed path that has neither a timer nor a task.
  void rearm(const std::string& path);
  std::uint64_t next_tick_ms() const { return timers_.next_ms(); }

  // `is_queue_active`: the TransferQueue has deferred paths, and so will offer them again.
  void check_invariants(InvariantReport& report, bool is_queue_active) const;

 private:
  struct Entry {
    std::uint64_t backoff_ms = 0;
    unsigned failures = 0, lost_downloads = 0;
    std::uint64_t since_ms = kNever;
    bool queued = false;
  };

  const FolderScope& folder_;
  const Tasks& tasks_;
  Backlog& backlog_;
  std::map<std::string, Entry> entries_;
  PathTimers timers_;
};

}  // namespace syncline::core
