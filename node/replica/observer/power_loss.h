#pragma once
#include <map>

#include "node/replica/ledger/folder_scope.h"
#include "node/replica/observer/path_observation.h"

namespace syncline::core {

// The recovery of one folder from a power loss, or from a restore of the index. It lasts for one
// scan, and outlives a kill -9. A disk error in that scan stops the folder (see ChangeDetector).
// For a file that the scan finds but cannot read, the recovery lasts until it has been read.
//
// The index is back at its last sync. Intents explain what applies have replaced since, as after a
// kill -9 (see Applier). Any other difference may be an application's write, a new file from a
// peer, or a torn copy of either. Nobody guesses which: it is published, and loses to every version
// that the index had not known. The merge keeps it as a conflict then.
class PowerLoss {
 public:
  explicit PowerLoss(FolderScope& folder);

  // True if a read of the path may find what the power loss has left.
  bool covers(const std::string& path) const {
    return (folder_.recovering && !folder_.scanned) || unread_.contains(path);
  }
  // Returns the version for an observation at such a path.
  Draft draft_of(const PathObservation& observation) const;

  // Call when the folder has been opened. It may have turned out to be ahead of the index.
  void on_opened();
  // Call for each read that the observer has believed.
  void on_judged(const PathObservation& observation);
  void on_scan_finished();
  // Call when the folder is given up.
  void forget_all();

 private:
  bool is_emptied(const PathObservation& observation) const;
  std::string unread_prefix() const { return "unread/" + std::to_string(folder_.id) + '/'; }
  void add_unread(const std::string& path);
  void end();

  FolderScope& folder_;
  VersionVector survived_;  // what the index held after the power loss
  // The paths that the scan found busy or unreadable, each with its name among the saved values.
  std::map<std::string, std::string> unread_;
  std::size_t next_slot_ = 0;
};

}  // namespace syncline::core
