#pragma once
#include "node/replica/ledger/folder_scope.h"
#include "storage/index/history_table.h"

namespace syncline::core {

// The losers of open conflicts never expire, and do not count towards the history's quota. They
// have a budget of the same size. Beyond it the largest stay on the nodes that have them.
class ConflictBudget {
 public:
  ConflictBudget(const FolderScope& folder, const HistoryTable& table)
      : folder_(folder), table_(table) {}

  // The part of the table's totals that belongs to open conflicts. Too high until the next update.
  Footprint used() const { return used_; }
  // True if this node should fetch a loser of this size.
  bool admits(std::uint64_t size) const { return used_.fits(budget_) || size < refused_from_; }

  void on_changed(const Conflict& conflict);
  // Counts again if something has changed, and not too often. Costs O(open conflicts).
  void update(const Footprint& budget);

 private:
  const FolderScope& folder_;
  const HistoryTable& table_;
  Footprint used_, budget_{UINT64_MAX, UINT64_MAX};
  std::uint64_t refused_from_ = 0, due_ms_ = 0;
  bool stale_ = true;
};

}  // namespace syncline::core
