#include "node/replica/applier/transfer_queue.h"

#include "node/replica/contents/wants.h"
#include "protocol/rule.h"

namespace syncline::core {

// kMaxCreditBytes is the most that may be requested from one peer at a time. The backlog gets twice
// that, so that one half can be on the network while the other is verified and applied.
constexpr std::size_t kBacklogBytes = 2 * kMaxCreditBytes;
// A file in a top-level directory crowds its neighbours three times (see DirectoryLoad). So an
// import there gets one credit's worth of fresh transfers, which a deeper directory gets as well if
// it is alone.
constexpr std::size_t kMaxCrowdingBytes = 3 * kMaxCreditBytes;
// A transfer counts as its file's size within these bounds, because a small file has a fixed
// overhead, and a large file never has all its bytes in flight.
constexpr std::uint64_t kMinChargeBytes = 32 << 10, kMaxChargeBytes = 4 << 20;
// tick() looks for more pending paths only once this much of the budget is free, so that one read
// of the index starts several transfers.
constexpr std::size_t kRefillBytes = 2 << 20;
constexpr std::size_t kQueueSlice = 64, kQueueSlicesPerTick = 32;

std::optional<TransferGrant> TransferQueue::admit(const Record& version, const NodeId& sender) {
  const auto bytes =
      static_cast<std::size_t>(std::clamp(version.content.size, kMinChargeBytes, kMaxChargeBytes));
  const Priority priority = priority_of_fresh_transfer(version, folder_.env.now.wall_ms);
  // A user's request waits for this file, so it is fetched even if all budgets are used up.
  if (RULE(urgent_file_passes_backlog, folder_.urgent.contains(version.path)))
    return TransferGrant{.priority = priority};
  if (!sender.is_zero()) {
    DirectoryLoad& fresh = fresh_[{sender, transfer_kind_of(version, folder_.env.now.wall_ms)}];
    if (fresh.bytes() < kMaxCreditBytes || fresh.crowding(version.path) < kMaxCrowdingBytes)
      return TransferGrant{&fresh, bytes, priority};
  }
  if (backlog_.bytes() < kBacklogBytes) return TransferGrant{&backlog_, bytes};
  return std::nullopt;
}

void TransferQueue::defer() { waiting_.on_deferred(folder_.now_ms(), !cursor_.empty()); }

bool TransferQueue::has_capacity(std::size_t spare_bytes) const {
  return backlog_.bytes() + spare_bytes < kBacklogBytes && budget_.has_capacity_for_backlog();
}

bool TransferQueue::is_due() const {
  return since_ms() != kNever && !folder_.stopped() && has_capacity(kRefillBytes);
}

void TransferQueue::tick(const std::function<void(const std::string&)>& take) {
  for (std::size_t slices = 0; slices < kQueueSlicesPerTick && is_due(); ++slices) {
    const auto slice = folder_.index.pending(folder_.id, cursor_, kQueueSlice);
    for (const std::string& path : slice) {
      if (!has_capacity(0)) return;
      cursor_ = path;
      take(path);
    }
    if (slice.size() == kQueueSlice) continue;
    cursor_.clear();
    waiting_.on_pass_ended();
  }
}

void TransferQueue::check_invariants(InvariantReport& report, const Tasks& tasks) const {
  const InvariantCheck expect(report, "TransferQueue");
  const auto check = [&](const DirectoryLoad& account, std::size_t limit) {
    std::size_t charged = 0;
    for (const auto& [path, task] : tasks) {
      if (task.transfer_bytes) charged += task.transfer_bytes->bytes_in(account);
    }
    expect(account.bytes() == charged, "an account is the sum of the grants that its tasks hold");
    expect(account.bytes() < limit + kMaxChargeBytes,
           "an account exceeds its limit by one file at most");
  };
  check(backlog_, kBacklogBytes);
  for (const auto& [sender, account] : fresh_) check(account, kMaxCrowdingBytes);
}

}  // namespace syncline::core
