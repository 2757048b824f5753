#pragma once
#include "node/replica/history/folder_history.h"
#include "node/replica/history/pacer.h"

namespace syncline::core {

// Makes past versions live again by writing ordinary new versions, and counts them in a
// HistoryView. The appliers of all nodes then find the bytes as for any version.
class Restorer {
 public:
  // Paths that change after `began` are left alone.
  Restorer(FolderHistory& history, const HistoryOrder& order, Hlc began, HistoryView& view,
           Pacer& pacer)
      : history_(history),
        folder_(history.folder),
        order_(order),
        began_(began),
        view_(view),
        pacer_(pacer) {}

  // Brings the version's path back to it. Call in preorder, and finish() at the end. Call
  // OwnLog::sign_deferred() before the internal events are delivered.
  void restore(FoundVersion version);
  void finish();
  // Adds what the versions so far take at most on a member's disk, and reports the sum.
  void report_estimate(const HistoryView::SpaceEstimate& space);
  void report_failure(const std::string& path, std::string why);
  // Returns how many of the written versions may not be on this disk yet.
  std::size_t poll_unapplied();

 private:
  void leave_directories(const std::string& next);
  void carry_out(const FoundVersion& version);
  std::string find_obstacle(const FoundVersion& version, const PathEntry& entry) const;
  bool restore_parents(const std::string& path);
  void write(const Record& version);
  void count(const Record& version, const PathEntry& entry);
  void count_space(const FoundVersion& version, const PathEntry& entry);
  void count_permissions(const Record& directory, const Content& live);

  FolderHistory& history_;
  FolderScope& folder_;
  const HistoryOrder& order_;
  const Hlc began_;
  HistoryView& view_;
  Pacer& pacer_;
  // These replace directories, which must be emptied first. By the length of their paths.
  std::multimap<std::size_t, FoundVersion, std::greater<>> deferred_;
  std::string planned_directory_;  // in a dry run: a file that would be a directory by now
  std::uint64_t coming_bytes_ = 0, going_bytes_ = 0, largest_bytes_ = 0;
  std::map<NodeId, std::uint64_t> at_hand_bytes_;  // of `coming_bytes_`, by holder
  std::deque<std::pair<std::string, std::uint64_t>> unapplied_, postponed_;  // paths and sizes
  // Since when the first unapplied version is awaited, and when fewer paths were last pending.
  std::uint64_t first_since_ms_ = kNever, progress_ms_ = 0, least_pending_ = UINT64_MAX;
  bool is_finished_ = false;
};

}  // namespace syncline::core
