#pragma once
#include "node/replica/history/run.h"

namespace syncline::core {

// The histories of this node's folders, and the runs that use them. At most one run writes; its
// order is saved until it is over.
class Histories {
 public:
  Histories(Env& env, const Peers& peers, Requests& requests)
      : env_(env), peers_(peers), requests_(requests) {}

  // The tree must live until remove_folder().
  void add_folder(Tree& tree);
  void remove_folder(FolderId folder);
  // Returns null if this node does not have the folder.
  FolderHistory* find(FolderId folder) { return find_tree(folders_, folder); }

  // See Replica::start_history() and the methods that follow it.
  Result<std::uint64_t> start(HistoryOrder order);
  HistoryView* view(std::uint64_t run);

  void deliver(const InternalEvent& event);
  void on_query(const NodeId& asker, const HistoryQuery& query);
  void on_offer(const NodeId& peer, HistoryOffer offer);
  void on_link_up(const NodeId& peer);
  void on_link_down(const NodeId& peer);
  // `trusts_clock`: a wrong clock must not make the whole history expire.
  void tick(bool trusts_clock);
  void prepare_stop();
  void tick_offers(Exit exit);
  std::uint64_t next_tick_ms() const;
  // See OfferSender::has_handed_over().
  bool has_handed_over() const;
  bool idle() const { return writing_ == 0; }

 private:
  std::uint64_t add_run(HistoryOrder order, Hlc began, bool resumed);
  Request ask(const NodeId& member, HistoryQuery query, Requests::Handler<HistoryPage> handler);
  void resume();
  void end_writing();

  Env& env_;
  const Peers& peers_;
  Requests& requests_;
  std::map<FolderId, FolderHistory> folders_;
  std::map<std::uint64_t, Run> runs_;
  std::uint64_t last_run_ = 0, writing_ = 0;
  bool resumed_ = false, trusts_clock_ = true;
};

}  // namespace syncline::core
