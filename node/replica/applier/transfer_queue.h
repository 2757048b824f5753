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
// have just arrived, have three more for each peer: for uploaded photos, for uploaded videos, and
// for the rest. So an upload waits neither for the initial sync of a new server, nor for another
// server's burst, nor for a burst of small files. The queue must outlive the folder's tasks,
// because they point to its counters.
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
  // The budgets for fresh versions. Only a file's size and age decide, not its type.
  enum class Account : std::uint8_t { photos, videos, rest };

  Account account_of(const Record& version) const;
  bool has_capacity(std::size_t spare_bytes) const;
  bool is_due() const;

  const FolderScope& folder_;
  const Budget& budget_;
  std::size_t backlog_bytes_ = 0;
  std::map<std::pair<NodeId, Account>, std::size_t> fresh_bytes_;  // by sender
  std::string cursor_;
  WaitingTime waiting_;
};

}  // namespace syncline::core
