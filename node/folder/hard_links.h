#pragma once
#include <set>

#include "node/folder/context/folder_context.h"

namespace syncline {

// Finds the other names of a changed file. The watcher reports only the name that the application
// used. Loop thread only; `context` must outlive this object.
class HardLinks {
 public:
  using Recheck = std::function<void(const std::string& path)>;
  HardLinks(const FolderContext& context, Recheck recheck);

  // Calls `recheck`, now or later, for the other names of a file that has changed from `known`.
  void on_changed(const Observation& seen, const DiskState& known);

 private:
  void search_slice();

  const FolderContext& context_;
  const Recheck recheck_;
  const WorkScheduler::Timer timer_;
  // The inodes that the running pass over the index looks for, and those that wait for the next
  // pass. `searched_` is empty between passes.
  std::set<std::uint64_t> searched_, waiting_;
  std::string cursor_;
  Clock::time_point next_pass_{};
};

}  // namespace syncline
