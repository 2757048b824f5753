#pragma once
#include <functional>
#include <map>

#include "node/replica/applier/waiting_time.h"
#include "node/replica/base/tasks.h"
#include "node/replica/ledger/folder_scope.h"

namespace syncline::core {

// Bounds the bytes that one folder's tasks fetch at once, and starts the next transfer as soon as
// one has ended. The paths that wait are not in memory: a cursor walks the index's pending list.
//
// The backlog has one budget. The fresh versions of each peer have three more: for uploaded photos,
// for uploaded videos, and for the rest. So an upload waits neither for a server to fill, nor for
// another server's burst, nor for a burst of small files. Must outlive the folder's tasks.
class TransferQueue {
 public:
  TransferQueue(const FolderScope& folder, const Budget& budget)
      : folder_(folder), budget_(budget) {}

  // Returns nullopt if the queue is full. `sender` has just sent the version; zero if nobody has. A
  // path that a reader waits for is always accepted.
  std::optional<TransferGrant> admit(const Record& version, const NodeId& sender);
  // Notes that a pending path has to be offered again when there is capacity.
  void defer();
  // Returns since when the oldest deferred path may have been waiting, or kNever.
  std::uint64_t since_ms() const { return waiting_.since_ms(); }

  // Offers pending paths to `take` while there is capacity. Call at the end of each step.
  void tick(const std::function<void(const std::string& path)>& take);
  std::uint64_t next_tick_ms() const { return is_due() ? 0 : kNever; }

 private:
  enum class Account : std::uint8_t { photos, videos, rest };  // told apart by size and age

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
