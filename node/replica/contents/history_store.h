#pragma once
#include <functional>
#include <set>

#include "node/replica/ledger/folder_scope.h"
#include "storage/index/history_table.h"

namespace syncline::core {

// Ties one folder's past versions in the index to their bytes in .syncline/history/. The parts in
// node/replica/history/ decide what is recorded and what goes.
//
// A row claims its bytes before the apply that retires them, and gives them up before the job that
// removes them. So `has_bytes` may promise too much, but no needed file is ever unclaimed.
class HistoryStore {
 public:
  explicit HistoryStore(FolderScope& folder)
      : table(folder.ledger.history_table(folder.id)), folder_(folder) {}

  HistoryTable table;

  // Call before an apply replaces the file `disk`. Returns whether the history wants its bytes.
  bool claim(const std::string& path, const OnDisk& disk);
  // Gives up the row's bytes.
  void release(HistoryRow& row);
  void erase(HistoryRow row) { release(row), table.erase(row); }
  // Has the next flush() remove the content, unless a row claims it by then.
  void drop_if_unclaimed(const Hash128& content);
  bool is_being_dropped(const Hash128& content) const { return dropping_.contains(content); }

  bool needs_flush() const { return !unclaimed_.empty(); }
  bool is_flushing() const { return flushing_; }
  // Removes the unclaimed contents, then measures the disk. One flush runs at a time.
  void flush(std::function<void(const Result<DiskUsage>&)> done);

 private:
  FolderScope& folder_;
  std::set<Hash128> unclaimed_, dropping_;
  bool flushing_ = false;
};

}  // namespace syncline::core
