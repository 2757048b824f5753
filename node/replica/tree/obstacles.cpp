// The part of Tree that deals with root's private directories, which the FileSystem refuses to
// enter. Nobody has chosen to leave such a directory out, so it is not ignored. The index keeps
// what it knew, and once the directory is open, a scan publishes what has changed there, deletions
// included.
#include "node/replica/tree/tree.h"

namespace syncline::core {

// Any event about a directory may end the obstacles in it. The owner and the mode of the folder's
// root decide whether there are any.
void Tree::recheck_obstacles(const WatchEvent& event) {
  if (!event.directory) return;
  for (const std::string& path : folder_.problems.private_directories_in(event.path))
    folder_.table.mark(path);
  if (event.kind != WatchEvent::Kind::moved) return;
  // A directory that the index knows is left to the scan of the old name, which follows the new
  // one.
  for (const std::string& path : folder_.problems.private_directories_in(event.from)) {
    if (!is_on_disk(folder_.peek(path))) folder_.table.mark(path);
  }
}

void Tree::update_obstacles(const Observation& seen) {
  Problems& problems = folder_.problems;
  if (seen.problem_kind == ProblemKind::private_directory) {
    const std::string& directory = seen.private_directory;
    if (!directory.empty() && !folder_.policy.ignores(directory, Kind::directory)) {
      problems.report_private(directory);
      // Its files may be damaged or outdated, and must not pass for new uploads when it opens.
      const bool may_be_copy = folder_.was_never_scanned() && folder_.ledger.members.has_others();
      if (may_be_copy || observer_.power_loss.covers(directory))
        observer_.power_loss.skip(directory);
    }
    // It was private only for a moment. Unless that moment was reported, no other scan follows.
    if (directory.empty() && problems.private_directory_at(seen.path).empty())
      folder_.table.order_scan(seen.path, "");
    return;
  }
  if (seen.state == Seen::busy || seen.state == Seen::failed) return;
  for (std::string opened; !(opened = problems.private_directory_at(seen.path)).empty();) {
    problems.clear_private(opened);
    if (seen.state != Seen::absent || seen.path != opened) folder_.table.order_scan(opened, "");
    applier_.backlog.request_pass();
  }
}

}  // namespace syncline::core
