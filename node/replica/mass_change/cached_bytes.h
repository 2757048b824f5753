#pragma once
#include "node/replica/ledger/folder_scope.h"

namespace syncline::core {

// Keeps the size of the files in a folder's caches. A mass change is a share of the folder's other
// bytes, or a large cache would let all uploads be deleted without an alarm. After the rules have
// changed, it counts a page in each tick, and is too low until it has reached the end.
class CachedBytes {
 public:
  explicit CachedBytes(const FolderScope& folder) : folder_(folder) {}

  std::uint64_t total() const { return total_; }
  // Call for each new live version. `replaced` is null if the path is new.
  void on_replaced(const Record* replaced, const Record& successor);
  void tick();
  std::uint64_t next_tick_ms() const { return after_ ? 0 : kNever; }

 private:
  std::uint64_t size_of(const Record& version) const;

  const FolderScope& folder_;
  CacheRules counted_;
  std::optional<std::string> after_;  // the last path that was counted; nullopt at the end
  std::uint64_t total_ = 0;
};

}  // namespace syncline::core
