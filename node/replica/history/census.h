#pragma once
#include <set>

#include "node/replica/api/history.h"
#include "node/replica/base/timeline.h"
#include "node/replica/history/retention.h"

namespace syncline::core {

// One walk through a folder's history, a page at a time. Finds whose changes have filled it with
// protected versions, and counts what each open alarm is about.
class Census {
 public:
  // What the writer of an alarm about the quota has replaced since then needs no further alarm.
  Census(const FolderScope& folder, const HistoryTable& table, const Retention& retention,
         std::vector<MassChange> alarms);

  // Call when the writer destroys a file during the walk, which may have seen that file as back.
  void on_damage(const NodeId& writer) { unfinished_.insert(writer); }
  // Returns false at the end. Then the rest may be called.
  bool read_page();
  // The alarms, with the files that existed before and have been deleted or rewritten since. A
  // file that a restore has brought back still counts, so a rewind does not change the number.
  const std::vector<MassChange>& counted() const { return alarms_; }
  // True if all these files are back, and a restore has brought back some. Only an administrator
  // can restore, so an application cannot make this true by itself.
  bool is_undone(const NodeId& writer) const {
    return restored_.contains(writer) && !unfinished_.contains(writer);
  }
  // Returns the change to blame if the protected versions without an alarm exceed a limit.
  std::optional<MassChange> find_excess(std::uint64_t max_versions) const;
  // Returns the deepest directory that still exists and held two thirds of the bytes of all
  // protected versions, or "". One that is gone may be a single night's part of the backups.
  std::string main_directory() const;

 private:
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
  std::set<NodeId> restored_, unfinished_;  // writers with a file that is back, or is not
  std::map<NodeId, Share> shares_;
  std::map<std::string, std::uint64_t, std::less<>> directory_bytes_;  // "" has the total
  Bytes cursor_;
};

}  // namespace syncline::core
