#pragma once
#include <map>

#include "node/replica/health/lag.h"

namespace syncline::core {

// Decides whether the balancer may send readers here.
//
// A node first decides by itself that it has *caught up*. It is *ready* once every peer has
// confirmed that its waits count on this node, and what those waits passed before is here. So a
// file that `wait` has confirmed is on every ready node.
//
// Only a *fully synced* node is ready. A new node becomes fully synced when it first becomes ready,
// and that needs a fully synced peer to catch up with. So an empty folder is never taken for the
// truth.
//
// No other member's start or end makes a fully synced ephemeral node unready: an orchestrator has
// no fall-back when none is ready. See MemberIds::lacks_quorum().
//
// A node that lags stops counting as caught up only if the other members are better for the
// readers. A burst puts all its receivers behind, and the writer alone could not take their
// readers.
class Health {
 public:
  Health(Env& env, const MemberIds& members, Gossip& gossip, Trees& trees);

  // As of the last tick.
  const Readiness& readiness() const { return readiness_; }

  void on_link_up(Peer& peer);
  // Call when a linked peer has become a source: see NodeRole.
  void on_source(Peer& peer);
  // `how` ends a line of the log.
  void become_fully_synced(std::string_view how);
  void hold_bootstrap(bool held) { is_bootstrap_held_ = held; }
  void set_exclusion(std::string why) { exclusion_ = std::move(why); }
  void prepare_stop() { is_stopping_ = true; }
  void measure_soon() { lag_.measure_soon(); }

  void tick(DrainView::Phase drain);
  std::uint64_t next_tick_ms() const { return lag_.next_tick_ms(); }

 private:
  using Verdict = std::pair<Readiness::State, std::string>;

  bool judge_caught_up(DrainView::Phase drain);
  std::optional<Verdict> find_stop() const;
  std::optional<Verdict> find_isolation();
  std::optional<Verdict> find_lag() const;
  bool is_catching_up_with(const Peer& peer) const;
  std::uint64_t lag_ms() const;
  bool are_others_better() const;
  void tell_lag();
  void tell_role();
  void bootstrap_if_first();
  void set_caught_up(bool caught_up);
  void offer(Peer& peer);
  void end_offer(const NodeId& node, bool is_confirmed);
  void confirm();

  Env& env_;
  const MemberIds& members_;
  Gossip& gossip_;
  Trees& trees_;
  LagMeter lag_;
  Readiness readiness_{.reason = "first scan in progress"};
  std::map<NodeId, Request> offers_;  // unconfirmed claims that we have caught up
  bool ready_ = false;
  bool is_stopping_ = false;
  bool is_bootstrap_held_ = false;
  std::string exclusion_;      // see Replica::set_exclusion()
  bool has_caught_up_once_;    // with this index; or it has begun
  bool has_met_fully_synced_;  // with this index, and while it was not fully synced itself
  NodeRole told_role_;
  std::uint64_t search_until_ms_ = 0;  // for all members, after the quorum is back
};

}  // namespace syncline::core
