#pragma once
#include "node/replica/history/bursts.h"
#include "node/replica/history/folder_history.h"
#include "node/replica/history/pacer.h"

namespace syncline::core {

// Makes past versions current again, and reports the results in a HistoryView. It does not touch
// the disk. It writes ordinary new versions with the old contents, which all nodes then fetch and
// apply like any other version.
class Restorer {
 public:
  // Paths that change after `began` are left alone.
  Restorer(FolderHistory& history, const HistoryOrder& order, Hlc began, HistoryView& view,
           Pacer& pacer)
      : folder_(history.folder), order_(order), began_(began), view_(view), pacer_(pacer) {}

  // Restores one path to `version`. Pass the paths in preorder, and call finish() after the last.
  // The new versions have no cryptographic signature yet, so call OwnLog::sign_deferred() before
  // internal events are delivered.
  void restore(FoundVersion version);
  // Call for each path of the survey, after restore() if that was called for it.
  void pass(const std::string& path);
  // Restores an access rule or a directory that a later path needs, unless the run has done so.
  // `was_lifted`: the rule was deleted on purpose. Returns what is in the way, or "".
  std::string restore_ahead(const FoundVersion& version, bool was_lifted = false);
  void finish();
  // Adds to a member's `space` the most that the restored versions can need on its disk, and puts
  // the result into the view.
  void report_estimate(const HistoryView::SpaceEstimate& space);
  void report_failure(const std::string& path, std::string why);
  // Reports that files will have less protection than the directory or rule at `path` gave them.
  void report_exposure(const std::string& path, std::string why);
  // Returns how many of the written versions may not be on this disk yet.
  std::size_t poll_unapplied();

 private:
  void leave_directories(const std::string& next);
  void carry_out(const FoundVersion& version);
  std::string find_obstacle(const FoundVersion& version, const PathEntry& entry) const;
  bool keeps_rule(const std::string& rule);
  void write(const Record& version);
  void note_result(const std::string& path);
  void add_to_digest(const Record& version, const PathEntry& entry);
  void count(const FoundVersion& found, const PathEntry& entry);
  void count_space(const FoundVersion& version, const PathEntry& entry);
  void count_permissions(const Record& directory, const Content& live);

  FolderScope& folder_;
  const HistoryOrder& order_;
  const Hlc began_;
  HistoryView& view_;
  Pacer& pacer_;
  Surprises surprises_;
  // Versions that replace a directory or remove its access rule, and so must wait until its entries
  // have been handled. The key is deferral_rank(), so the deepest comes first.
  std::multimap<std::size_t, FoundVersion, std::greater<>> deferred_;
  std::set<std::string> restored_rules_;
  // The latest file that the run removes, and the latest that exists after it, apart from rules.
  std::string last_removed_, last_staying_;
  // In a dry run, the last existing path that a real run would have turned into a directory.
  std::string planned_directory_;
  std::uint64_t coming_bytes_ = 0, going_bytes_ = 0, largest_bytes_ = 0;
  // For each member, the part of `coming_bytes_` that it already stores, and needs no new space
  // for.
  std::map<NodeId, std::uint64_t> at_hand_bytes_;
  // The paths and sizes of restored versions that may not be on this disk yet. Those that found no
  // free space wait in `postponed_` until finish().
  std::deque<std::pair<std::string, std::uint64_t>> unapplied_, postponed_;
  // For the timeouts: since when `unapplied_.front()` has been awaited, and when the folder's
  // number of pending paths (those whose current version is not on the disk) last fell to a new
  // minimum, which is `least_pending_`.
  std::uint64_t first_since_ms_ = kNever, progress_ms_ = 0, least_pending_ = UINT64_MAX;
  bool is_finished_ = false;
};

}  // namespace syncline::core
