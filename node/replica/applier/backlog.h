#pragma once
#include <functional>

#include "node/replica/base/tasks.h"
#include "node/replica/ledger/folder_scope.h"

namespace syncline::core {

// Walks the index's list of pending paths, for those that found no capacity when they arrived.
// Passes repeat until one leaves nothing behind. Deletions get a pass of their own after that: a
// renamed folder's new files are copied from the old ones.
class Backlog {
 public:
  Backlog(FolderScope& folder, const Budget& budget);

  // Asks for a whole pass. The running pass may be past the paths that matter.
  void request_pass() {
    active_ = true;
    pass_.incomplete |= !pass_.cursor.empty();
  }
  // Notes that a path has found no capacity. Large files take their time, and are no overload.
  void defer(bool is_large = false);
  // Returns true if deletions have to wait for their own pass.
  bool defer_deletion();

  bool is_active() const { return active_; }
  // Since when small changes have been waiting here.
  std::optional<std::uint64_t> overloaded_since_ms() const;

  // Offers pending paths to `take`, which returns false if the path needs another pass.
  void tick(const std::function<bool(const std::string& path)>& take);
  std::uint64_t next_tick_ms() const { return active_ && !folder_.stopped() ? due_ms_ : kNever; }

 private:
  struct Pass {
    std::string cursor{};
    bool deletes = false;
    bool incomplete = false, overloaded = false, skipped_deletions = false;
  };

  FolderScope& folder_;
  const Budget& budget_;
  bool active_ = false;
  Pass pass_;
  std::optional<std::uint64_t> overloaded_ms_;
  std::uint64_t due_ms_ = 0;
};

}  // namespace syncline::core
