#pragma once
#include <map>

#include "node/replica/base/path_timers.h"
#include "node/replica/base/tasks.h"
#include "node/replica/ledger/folder_scope.h"
#include "node/replica/peers/peers.h"

namespace syncline::core {

// Looks after the access rules that another server has deleted along with their directory, and that
// are still on this disk (see Policy::keeps_rule()). Usually the directory's job removes them. If
// the directory has to stay for a new file, this class publishes them again from the disk, so that
// the other servers get them back before that file.
class KeptRules {
 public:
  // The arguments must outlive this object.
  KeptRules(FolderScope& folder, const Tasks& tasks, const Peers& peers)
      : folder_(folder), tasks_(tasks), peers_(peers) {}

  // Call when a path's entry has changed, or has been read.
  void on_entry(const std::string& path);
  // Call when a path has a new live version.
  void on_version(const Record& version);
  void tick();
  // Returns a monotonic time, or kNever.
  std::uint64_t next_tick_ms() const { return timers_.next_ms(); }

 private:
  void review(const std::string& rule);
  bool can_publish(const std::string& rule, const PathEntry& entry) const;
  void publish(const std::string& rule, const PathEntry& entry);
  void forget(const std::string& rule);

  FolderScope& folder_;
  const Tasks& tasks_;
  const Peers& peers_;
  // The rules, each with the monotonic time since which its directory has been live, or kNever.
  // Each scan reads them, so they are known again after a restart.
  std::map<std::string, std::uint64_t> rules_;
  PathTimers timers_;  // for those whose directory is live
};

}  // namespace syncline::core
