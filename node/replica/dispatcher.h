#pragma once
#include <map>

#include "node/replica/barrier/barriers.h"
#include "node/replica/barrier/positions.h"
#include "node/replica/health/backlog_watch.h"
#include "node/replica/health/health.h"
#include "node/replica/history/histories.h"
#include "node/replica/queries/comparisons.h"
#include "node/replica/queries/drain.h"
#include "node/replica/queries/finds.h"
#include "node/replica/queries/waits.h"
#include "node/replica/replica.h"

namespace syncline {

// Owns the parts of the core, and hands each event, message and internal event to the parts that it
// concerns. A part may call only parts that are declared before it. No part knows the Dispatcher.
class Replica::Dispatcher {
 public:
  Dispatcher(Index& index, ReplicaOptions options);

  core::Env env;
  core::Ledger ledger;
  core::Gossip gossip{env, ledger};
  core::TreeResources shared{env};
  core::Trees trees;
  core::Histories histories{env, gossip.peers, gossip.requests};
  core::Health health{env, ledger.members, gossip, trees};
  core::BacklogWatch backlogs{env, ledger, gossip.peers, trees, health};
  core::Probes probes{env, trees, shared.durability};
  core::Lookups lookups{env, ledger, gossip.requests, trees};
  core::Finds finds{env, ledger.members, gossip, trees, lookups};
  core::Comparisons comparisons{env, ledger, gossip, trees};
  core::RecentClients clients{env};
  core::OtherVisitors other_visitors{env, ledger.members, gossip, trees};
  core::Positions positions{env, ledger, gossip, trees, clients, other_visitors};
  core::Settlements settlements{env, ledger, gossip, trees, shared.durability};
  core::Waits waits{env,    ledger.members,    gossip,    trees,
                    health, shared.durability, positions, settlements};
  core::Drain drain{env, ledger, gossip, trees, positions, settlements};
  core::OwnVisitors own_visitors{env, gossip, clients, other_visitors, positions};
  core::Barriers barriers{env,    ledger.members, gossip,         trees,
                          health, clients,        other_visitors, own_visitors};

  // See the methods of Replica with these names.
  void step(const Event& event, Now now, bool more);
  std::uint64_t next_tick_ms() const;
  void add_folder(FolderId folder, const FolderSettings& settings);
  void remove_folder(FolderId folder);
  bool is_busy(FolderId folder) const;
  void check_invariants(InvariantReport& report) const;

  core::Tree* tree(FolderId folder) { return core::find_tree(trees, folder); }

 private:
  void dispatch(const Event& event);
  void dispatch(core::Peer& peer, Message& message);
  void on_greeted(core::Peer& peer);
  void on_source(core::Peer& peer);
  void on_link_down(const LinkDown& event);
  void on_want(const NodeId& peer, const Want::Item& want);
  void on_content(const core::Peer& peer, std::uint64_t id, const Piece* piece);
  void ask_for_contents();
  void deliver_internal_events();
  void propagate_clock_state();
  core::Exit exit() const;
  void tick();

  bool started_ = false;
  FolderId first_for_credit_ = 0;  // the folder that went first in the last ask_for_contents()
  // Jobs that still run in folders that have been removed.
  std::map<JobId, FolderId> abandoned_jobs_;
};

}  // namespace syncline
