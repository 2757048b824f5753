#pragma once
#include "node/replica/archive/offer_receiver.h"
#include "node/replica/archive/offer_sender.h"
#include "node/replica/mass_change/cached_bytes.h"
#include "node/replica/mass_change/mass_change_guard.h"
#include "node/replica/tree/tree.h"

namespace syncline::core {

// This node's history of one folder. It records every version that is replaced, answers queries
// about them, and owns the parts that expire, purge and share them. Every node lists all past
// versions that it sees, each in one *row* of the index. It keeps the contents only if it has
// replaced the file on its own disk, or has accepted them from a peer (OfferReceiver).
//
// A *rewind* restores a folder, or a part of it, to its state at an earlier time. A *purge* is an
// administrator's order to erase past versions. An *archive* is a member that keeps past versions
// which no other member can erase.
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
  CachedBytes cached_bytes{folder};
  OfferSender sender;
  OfferReceiver receiver;

  // Handles an internal event of this folder. Call this before Tree::deliver(), so that a replaced
  // version is recorded before its file is overwritten.
  void deliver(const InternalEvent& event);
  // Reads one page of past versions, and checks which of their contents are on the disk. Calls
  // `done` now or in a later step, or never if too many queries are open.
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
