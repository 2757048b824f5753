#pragma once
#include "node/replica/history/mass_change_guard.h"
#include "node/replica/history/offer_receiver.h"
#include "node/replica/history/offer_sender.h"
#include "node/replica/tree/tree.h"

namespace syncline::core {

// This node's own history of one folder: records every version that is replaced, and answers
// queries. All nodes record. Those that take a file out of their tree get its bytes, and so do
// those that take an offer.
class FolderHistory {
 public:
  FolderHistory(Tree& tree, const Peers& peers, Requests& requests)
      : folder(tree.folder()),
        store(tree.contents().history),
        dates(folder, peers),
        purges(folder, tree.contents()),
        sender(folder, store, purges, retention, peers, requests),
        receiver(folder, tree.contents(), dates, purges, retention) {}

  FolderScope& folder;
  HistoryStore& store;
  ArchiveClock dates;
  Purges purges;
  AlarmBook book{folder.env, folder.ledger, folder.id};
  Retention retention{folder, store, book};
  MassChangeGuard guard{folder, store, book, retention};
  OfferSender sender;
  OfferReceiver receiver;

  // Takes an internal event of this folder, before the tree does.
  void deliver(const InternalEvent& event);
  // Reads one page and asks the disk for its bytes. Calls `done` now or in a later step. Drops the
  // query if too many are open.
  void answer(const HistoryQuery& query, std::function<void(HistoryPage)> done);
  HistorySummary summary() const;

 private:
  void on_replaced(const VersionReplaced& event);
  void close_conflicts(const VersionReplaced& event);
  void note_if_backdated(const Record& live);
  void on_conflict(const Conflict& conflict);
  HistoryRow row_of(const Record& version, const Record& successor) const;
  bool record(HistoryRow& row);
  HistoryPage read_page(const HistoryQuery& query) const;

  std::size_t open_queries_ = 0;
};

}  // namespace syncline::core
