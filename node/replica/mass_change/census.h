#pragma once
#include <set>

#include "node/replica/api/history.h"
#include "node/replica/base/timeline.h"
#include "node/replica/retention/retention.h"

namespace syncline::core {

// One pass through a folder's history, a page at a time, for the MassChangeGuard. For each open
// mass-change alarm (a warning that many files were deleted or rewritten), it counts the files that
// the alarm's writer (a server) has destroyed. It also finds out which writer has filled the
// history with protected versions, which cannot be dropped.
class Census {
 public:
  // `alarms` are the open alarms. Versions that an open alarm about the history's disk quota
  // already covers are left out of find_excess(), so that they raise no second alarm.
  Census(const FolderScope& folder, const HistoryTable& table, const Retention& retention,
         std::vector<MassChange> alarms);

  // Call this when the writer destroys a restored file again during the pass, because the pass may
  // already have counted that file as restored.
  void on_damage(const NodeId& writer) { unfinished_.insert(writer); }
  // Reads the next page, and returns false at the end. The results below are valid only after that.
  bool read_page();
  // Returns the alarms with new counts of the files that existed before the alarm, and have been
  // deleted or rewritten since. A restored file still counts, so a rewind (a restore of the folder
  // to an earlier time) does not change the numbers.
  const std::vector<MassChange>& counted() const { return alarms_; }
  // True if all files that the writer has destroyed are back, and at least one through a restore.
  // Only an administrator can restore, so an application cannot end its own alarm.
  bool is_undone(const NodeId& writer) const {
    return restored_.contains(writer) && !unfinished_.contains(writer);
  }
  // If the protected versions that no alarm covers exceed the quota or `max_versions`, returns the
  // mass change that is most to blame.
  std::optional<MassChange> find_excess(std::uint64_t max_versions) const;
  // Returns the deepest existing directory that accounts for over two thirds of the bytes of all
  // protected versions, or "". A deleted directory is skipped in favour of its parent, because it
  // may be just one of a series, such as one night's backup.
  std::string main_directory() const;

 private:
  // The protected versions that one writer has replaced.
  struct Share {
    Footprint space;
    std::uint64_t rows = 0;
    Timeline timeline;
  };
  void count(const HistoryRow& row, const NodeId& writer);
  void count_directories(const HistoryRow& row);
  void count_damage(const HistoryRow& row, MassChange& alarm);

  const FolderScope& folder_;
  const HistoryTable& table_;
  const Retention& retention_;
  std::vector<MassChange> alarms_;
  // The writers with at least one destroyed file that is restored, and with one that is not.
  std::set<NodeId> restored_, unfinished_;
  std::map<NodeId, Share> shares_;
  std::map<std::string, std::uint64_t, std::less<>> directory_bytes_;  // "" has the total
  Bytes cursor_;
};

}  // namespace syncline::core
