#pragma once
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

  // Returns false at the end. Then the rest may be called.
  bool read_page();
  // The alarms, with the files that existed before and have been deleted or rewritten since.
  const std::vector<MassChange>& counted() const { return alarms_; }
  // Returns the change to blame if the protected versions without an alarm exceed a limit.
  std::optional<MassChange> find_excess(std::uint64_t max_versions) const;

 private:
  struct Share {
    Footprint room;
    std::uint64_t rows = 0;
    Timeline timeline;
  };
  void count(const HistoryRow& row, const NodeId& writer);

  const FolderScope& folder_;
  const HistoryTable& table_;
  const Retention& retention_;
  std::vector<MassChange> alarms_;
  std::map<NodeId, Share> shares_;
  Bytes cursor_;
};

}  // namespace syncline::core
