#pragma once
#include <set>

#include "node/replica/ledger/folder_scope.h"
#include "storage/index/history_table.h"

namespace syncline::core {

// Limits the disk space for the losing versions of open conflicts. These never expire, and do not
// count towards the history's quota, so they have a separate budget of the same size. If they
// exceed it, this node stops fetching the largest ones, which stay on the nodes that already have
// them.
class ConflictBudget {
 public:
  ConflictBudget(const FolderScope& folder, const HistoryTable& table)
      : folder_(folder), table_(table) {}

  // The part of the history's disk usage that belongs to open conflicts. It may be too high until
  // the next update().
  Footprint used() const { return used_; }
  // True if this node should fetch a losing version of this size.
  bool admits(std::uint64_t size) const { return used_.fits(budget_) || size < refused_from_; }

  void on_changed(const Conflict& conflict);
  // Recomputes used() after a new conflict, or a change of the budget. That costs O(open
  // conflicts), so it is rate-limited.
  void update(const Footprint& budget);

 private:
  const FolderScope& folder_;
  const HistoryTable& table_;
  std::set<std::pair<std::uint64_t, Hash128>> counted_;  // the losers of the last count, by size
  Footprint used_, budget_{UINT64_MAX, UINT64_MAX};
  // The smallest size that is refused while over the budget, and the earliest time of the next
  // count.
  std::uint64_t refused_from_ = 0, due_ms_ = 0;
  bool stale_ = true;
};

}  // namespace syncline::core
