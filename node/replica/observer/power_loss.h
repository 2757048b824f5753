#pragma once
#include <map>

#include "node/replica/ledger/folder_scope.h"
#include "node/replica/observer/path_observation.h"

namespace syncline::core {

// Recovers one folder from a power loss, or from a restore of the index. The recovery lasts until
// one scan has finished, and resumes if the process is killed before that. A disk error in that
// scan stops the syncing of the folder (see ChangeDetector). For a file that the scan finds but
// cannot read, the recovery lasts until it has been read.
//
// A power loss makes the index forget everything since its last fsync. The IntentLog, a write-ahead
// log, shows which files the node itself has replaced since then. Any other file that differs from
// the index may be an application's write, a new file from a peer, or a *torn* copy of either,
// which lacks some of its data. The node does not guess which. It publishes the file as a version
// that is normally dated just after the one that the index remembers on this disk. So if a peer has
// a later version, that one wins, and the file found here is kept as a conflict.
//
// A missing file may have been deleted, but the file system or fsck may also have lost it, however
// old it was. So it is fetched again, unless the watcher has seen it go, now or just before the
// power failed (see Index::has_lost_deletion()).
class PowerLoss {
 public:
  explicit PowerLoss(FolderScope& folder);

  // True if a read of the path may find what the power loss has left.
  bool covers(const std::string& path) const {
    return (folder_.recovering && !folder_.scanned) || unread_.contains(path) || is_skipped(path);
  }
  // Returns the version to publish for an observation at a path for which covers() is true.
  Draft draft_of(const PathObservation& observation) const;
  // True if the path is missing, and must be fetched again instead of being published as deleted.
  bool may_be_lost(const PathObservation& observation) const;
  // Call for each file that is fetched again for that reason. The log gets their number.
  void count_lost_file() { ++lost_files_; }

  // Call when the folder has been opened. A recovery also begins if the folder has turned out to be
  // newer than the index.
  void on_opened();
  // Call for each read that the Observer has processed.
  void on_observed(const PathObservation& observation);
  void on_scan_finished();
  // Call when the scan of a recovery, or of a copy that may be outdated, cannot enter the
  // directory. covers() is then true below it, also across restarts, until it has been opened and
  // scanned.
  void skip(const std::string& directory);
  // Call when no scan is running any more.
  void on_scans_ended();
  // Call when this node stops syncing the folder for good.
  void forget_all();

 private:
  bool is_emptied(const PathObservation& observation) const;
  std::string unread_prefix() const { return "unread/" + std::to_string(folder_.id) + '/'; }
  std::string skipped_prefix() const { return "skipped/" + std::to_string(folder_.id) + '/'; }
  bool is_skipped(std::string_view path) const;
  std::string remember(const std::string& prefix, const std::string& path);
  void add_unread(const std::string& path);
  void end();

  FolderScope& folder_;
  VersionVector survived_;  // the index's version vector right after the power loss
  // The paths that the scan found open for writing or unreadable. Each maps to the name of the
  // value in the index that remembers it across restarts.
  std::map<std::string, std::string> unread_;
  std::map<std::string, std::string, std::less<>> skipped_;  // the same for skip()
  std::size_t next_slot_ = 0;
  std::uint64_t lost_files_ = 0;
};

}  // namespace syncline::core
