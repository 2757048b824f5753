#pragma once
#include "node/replica/history/run.h"

namespace syncline::core {

// The entry point to the history. It owns a FolderHistory for each folder, and the *runs* that
// carry out the administrator's commands, such as listing or restoring versions. Only one run at a
// time may change files. Its command is saved in the index, so that it is resumed after a restart.
class Histories {
 public:
  Histories(Env& env, const Peers& peers, Requests& requests)
      : env_(env), peers_(peers), requests_(requests) {}

  // The tree must live until remove_folder().
  void add_folder(Tree& tree);
  void remove_folder(FolderId folder);
  // Returns null if this node does not have the folder.
  FolderHistory* find(FolderId folder) { return find_tree(folders_, folder); }

  // Starts a run, and returns the ID for view(). See Replica::start_history().
  Result<std::uint64_t> start(HistoryOrder order);
  HistoryView* view(std::uint64_t run);

  void deliver(const InternalEvent& event);
  void on_query(const NodeId& asker, const HistoryQuery& query);
  void on_offer(const NodeId& peer, HistoryOffer offer);
  void on_link_up(const NodeId& peer);
  void on_link_down(const NodeId& peer);
  // If `trusts_clock` is false, nothing expires and no restore starts, because a wrong clock could
  // make the whole history expire.
  void tick(bool trusts_clock);
  void prepare_stop();
  void tick_offers(Exit exit);
  std::uint64_t next_tick_ms() const;
  // True if this node can leave the cluster, because every folder's past versions have been passed
  // on to a member that stays, or nobody accepts them.
  bool has_handed_over() const;
  bool idle() const { return writing_ == 0; }

  void check_invariants(InvariantReport& report) const;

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
  // The IDs of the latest run, and of the run that changes files (0 if there is none).
  std::uint64_t last_run_ = 0, writing_ = 0;
  bool resumed_ = false, trusts_clock_ = true;
};

}  // namespace syncline::core
