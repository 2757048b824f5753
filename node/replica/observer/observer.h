#pragma once
#include "node/replica/contents/delta_cache.h"
#include "node/replica/observer/directory_removals.h"
#include "node/replica/observer/first_scan.h"
#include "node/replica/observer/holds.h"
#include "node/replica/peers/peers.h"

namespace syncline::core {

// Compares what *reads* (jobs that examine a path on the disk) find in one folder with the index,
// and publishes the differences that are an application's work. Never changes the disk. Posts
// PathInspected for each result. The read must still have its *claim* (its lock on the path in the
// PathTable), so that none of this node's jobs can have outdated the result.
class Observer {
 public:
  Observer(FolderScope& folder, const Peers& peers, const LogSender& sender, DeltaCache& deltas,
           IntentLog& intents);

  FirstScan first_scan;
  CrashRecovery crash;
  PowerLoss power_loss;
  Publisher publisher;
  Holds holds;
  DirectoryRemovals removals;

  // Processes the result of a read. If a delta has to be computed before the change is published,
  // or if a large directory has gone, the Observer keeps the read's claim on the path, and calls
  // PathTable::end_read() itself later.
  void observe(const Observation& seen);
  // Processes a path that is missing while the file that identifies the folder, .syncline/folder,
  // is missing, too. The whole folder may be disappearing, so that must not be published as a
  // deletion yet. If another node's write or deletion waits for the path, this lets it be applied.
  // Otherwise the path is left to the next scan.
  void observe_unverified(const Observation& seen);
  // Call after observe() of a renamed file. Returns true if its old path may be published as
  // deleted without a read of its own.
  bool proves_vacated(const Observation& moved) const;

  // True while a change of the path has been read, but waits for its delta or for the removal of a
  // directory's entries before it is published.
  bool is_publishing(const std::string& path) const {
    return folder_.table.step_of(path) == PathTable::Step::publishing;
  }

 private:
  void inspect(PathObservation& observation);
  void on_ignored(PathObservation& observation);
  void release_hold(PathObservation& observation);
  void update_problem(const PathObservation& observation);
  void await_live_metadata(PathObservation& observation);
  bool is_left_by_crash(PathObservation& observation);
  void compare(PathObservation& observation);
  [[nodiscard]] bool remove_below(const PathObservation& observation);
  [[nodiscard]] bool remove_tree(const PathObservation& observation);
  void on_emptied(PathObservation observation);
  void remove_files_above(const PathObservation& observation);
  void on_present(PathObservation& observation);
  bool is_unmodified(PathObservation& observation);
  void adopt_live(const PathObservation& observation);
  bool start_delta(const PathObservation& observation);
  void on_delta(const Observation& seen, bool offline, const Hash128& base,
                const Result<SharedBytes>& delta);
  std::optional<Entries::Attachment> attachment_for(const PathObservation& observation);
  bool do_peers_have(const PathObservation& observation);

  FolderScope& folder_;
  const Peers& peers_;
  DeltaCache& deltas_;
  unsigned unique_in_a_row_ = 0;  // consecutive new files for which do_peers_have() found no copy
};

}  // namespace syncline::core
