#pragma once
#include <functional>
#include <map>

#include "node/replica/applier/waiting_time.h"
#include "node/replica/base/tasks.h"
#include "node/replica/ledger/folder_scope.h"

namespace syncline::core {

// Bounds the bytes that the Applier's tasks in one folder fetch at once, and starts the next
// transfer as soon as one has ended. The paths that wait are not in memory: a cursor walks the
// index's list of *pending* paths, whose latest version is not on the disk yet.
//
// Older pending versions (the *backlog*) share one budget of bytes. The *fresh* versions, which
// have just arrived, have accounts of their own for each peer and TransferKind, and are fetched
// first. A fresh version joins the backlog if its part of the tree is crowded, so an import cannot
// use up an account for the uploads in other directories. The queue must outlive the folder's
// tasks, because they point to its accounts.
class TransferQueue {
 public:
  TransferQueue(const FolderScope& folder, const Budget& budget)
      : folder_(folder), budget_(budget) {}

  // Returns the permission to fetch the version, or nullopt if its budget is used up. `sender` is
  // the peer that has just sent the version, or zero for the backlog. A path that a user's request
  // waits for is always admitted.
  std::optional<TransferGrant> admit(const Record& version, const NodeId& sender);
  // Notes that a pending path has to be offered again when there is capacity.
  void defer();
  // Returns since when the oldest deferred path may have been waiting, or kNever.
  std::uint64_t since_ms() const { return waiting_.since_ms(); }

  // Offers pending paths to `take` while there is capacity. Call at the end of each step.
  void tick(const std::function<void(const std::string& path)>& take);
  std::uint64_t next_tick_ms() const { return is_due() ? 0 : kNever; }

  void check_invariants(InvariantReport& report, const Tasks& tasks) const;

 private:
  bool has_capacity(std::size_t spare_bytes) const;
  bool is_due() const;

  const FolderScope& folder_;
  const Budget& budget_;
  DirectoryLoad backlog_;
  std::map<std::pair<NodeId, TransferKind>, DirectoryLoad> fresh_;  // by sender
  std::string cursor_;
  WaitingTime waiting_;
};

}  // namespace syncline::core
