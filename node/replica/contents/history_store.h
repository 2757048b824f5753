#pragma once
#include <functional>
#include <set>

#include "node/replica/base/tasks.h"
#include "node/replica/contents/conflict_budget.h"
#include "node/replica/contents/content_ages.h"
#include "node/replica/contents/fetcher.h"
#include "node/replica/contents/free_space.h"
#include "node/replica/contents/retention_clock.h"

namespace syncline::core {

// Ties one folder's past versions in the index to their bytes on the disk. The parts in
// node/replica/history/ decide what is recorded and what goes.
//
// A row claims its bytes before the apply that retires them, and gives them up before the job that
// removes them. So `has_bytes` may promise too much, but no needed file is ever unclaimed.
class HistoryStore {
 public:
  HistoryStore(FolderScope& folder, const Peers& peers, const Tasks& tasks, const Fetcher& fetcher);

  HistoryPolicy policy;  // see Replica::set_history()
  HistoryTable table;
  RetentionClock clock;
  ContentAges ages;
  FreeSpace space;
  ConflictBudget conflicts;

  // Call before an apply replaces the file `disk` by `successor`. Returns whether the history wants
  // its bytes. They are protected unless they are young.
  bool claim(const OnDisk& disk, const Record& successor);
  // Has the row keep its bytes, and makes it the latest in the order of age.
  void renew(HistoryRow& row);
  // Has a stored row keep bytes that this node has already, in the history or in the tree.
  void share(HistoryRow row);
  // Call when a row is new or has gained something. Who walks the order of age must go back to it.
  void on_changed(const HistoryRow& row);
  // Return the earliest `stored_ms` of such rows since the last call, or kNever. The second counts
  // only protected rows.
  std::uint64_t take_renewed_ms() { return std::exchange(renewed_ms_, kNever); }
  std::uint64_t take_unoffered_ms() { return std::exchange(unoffered_ms_, kNever); }
  // Gives up the row's bytes.
  void release(HistoryRow& row);
  void erase(HistoryRow row) {
    release(row);
    table.erase(row);
  }
  // Gives up the history's copy of a content if a file in the tree has it, and is to stay. The rows
  // get the bytes back when that file is replaced.
  void drop_second_copy(const Content& content);
  // Has the next flush() remove the content, unless a row claims it by then.
  void drop_if_unclaimed(const Hash128& content);
  bool is_being_dropped(const Hash128& content) const { return dropping_.contains(content); }

  // Looks for files that no row claims, a slice with each call of sweep(). A crash or a rebuilt
  // index leaves such files.
  void begin_sweep() { sweep_from_ = 0; }
  void sweep();

  bool needs_flush() const { return !unclaimed_.empty(); }
  bool is_flushing() const { return flushing_; }
  // Removes the unclaimed contents, then measures the disk for `space`. One flush runs at a time.
  // `done` is told whether it worked.
  void flush(std::function<void(bool)> done);

 private:
  Footprint unwritten() const;

  FolderScope& folder_;
  const Tasks& tasks_;
  const Fetcher& fetcher_;
  std::set<Hash128> unclaimed_, dropping_;
  std::uint64_t renewed_ms_ = kNever, unoffered_ms_ = kNever;
  std::optional<unsigned> sweep_from_;  // nullopt while its job runs, and at the end
  bool flushing_ = false;
  bool needs_sync_ = false;  // a file in the tree is about to become the only copy
};

}  // namespace syncline::core
