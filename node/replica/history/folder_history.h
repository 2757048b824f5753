#pragma once
#include "node/replica/history/mass_change_guard.h"
#include "node/replica/history/purges.h"
#include "node/replica/tree/tree.h"

namespace syncline::core {

// This node's own history of one folder: records every version that is replaced, and answers
// queries. All nodes record; only those that take a file out of their tree get its bytes.
class FolderHistory {
 public:
  explicit FolderHistory(Tree& tree)
      : folder(tree.folder()), store(tree.contents().history), purges(folder, tree.contents()) {}

  FolderScope& folder;
  HistoryStore& store;
  Purges purges;
  AlarmBook book{folder.env, folder.ledger, folder.id};
  Retention retention{folder, store, book};
  MassChangeGuard guard{folder, store, book, retention};

  // Takes a note of this folder, before the tree does.
  void deliver(const Note& note);
  // Reads one page and asks the disk for its bytes. Calls `done` now or in a later step. Drops the
  // query if too many are open.
  void answer(const HistoryQuery& query, std::function<void(HistoryPage)> done);
  HistorySummary summary() const;

 private:
  void on_replaced(const VersionReplaced& note);
  void on_conflict(const Conflict& conflict);
  HistoryRow row_of(const Record& version, const Record& successor) const;
  bool record(HistoryRow& row);
  HistoryPage read_page(const HistoryQuery& query) const;

  std::size_t open_queries_ = 0;
};

}  // namespace syncline::core
