#pragma once
#include <map>
#include <span>

#include "node/replica/health/lag.h"

namespace syncline::core {

// Decides whether this node is *ready*, which means that the load balancer may send users here.
//
// A node becomes ready in two steps. First it decides by itself that it has *caught up*, and
// announces that, so that the peers include it in every later `syncline wait`. It is ready once
// every peer has confirmed the announcement, and the files that the peers had until then are here.
// So a file that `syncline wait` has confirmed is on every ready node.
//
// A new node must catch up with a *fully synced* peer before it is ready, and is fully synced
// itself from then on. So the empty folder of a new node is never mistaken for the cluster's data.
//
// A fully synced ephemeral node (one whose disk is discarded with it, as in a container) stays
// ready when other members start or disappear, because an orchestrator such as Kubernetes has no
// fallback when no server is ready. See MemberIds::lacks_quorum().
//
// A node that lags behind goes out of service only if enough other members are up to date. A burst
// of files makes all its receivers lag, and the server that wrote it could not serve all users
// alone.
//
// While the node is not ready, each folder is also judged as if it were the only one, so that one
// site's folder does not take another site out of service. The peers hear which folders are
// served, so that their stop and their `syncline wait` for such a folder include this node.
class Health {
 public:
  Health(Env& env, const MemberIds& members, Gossip& gossip, Trees& trees);

  // Returns the result of the last tick().
  const Readiness& readiness() const { return readiness_; }

  // The same with the state and the reason of one folder, and without figures.
  Readiness readiness_of(FolderId folder) const;

  // Returns the age of the oldest change that this node lacks.
  std::uint64_t lag_ms() const;

  void on_link_up(Peer& peer);
  // Call this when a connected peer has become one that a new node can sync from
  // (NodeRole::is_source()).
  void on_source(Peer& peer);
  // Marks this node as fully synced, permanently. `how` is the reason to give in the log message.
  void become_fully_synced(std::string_view how);
  void hold_bootstrap(bool held) { is_bootstrap_held_ = held; }
  void set_exclusion(std::string why) { exclusion_ = std::move(why); }
  void prepare_stop() { is_stopping_ = true; }
  void measure_soon() { lag_.measure_soon(); }

  void tick(DrainView::Phase drain);
  std::uint64_t next_tick_ms() const { return lag_.next_tick_ms(); }

 private:
  using Verdict = std::pair<Readiness::State, std::string>;
  struct FolderHealth {
    Verdict verdict{Readiness::State::starting, "first scan in progress"};
    // What the node knew when the last obstacle ended. The folder is ready once that is on disk.
    std::optional<VersionVector> goal;
  };

  bool judge_caught_up(DrainView::Phase drain);
  void judge_folders(DrainView::Phase drain, bool was_ready);
  std::optional<Verdict> find_obstacle(const Tree& tree, const FolderLag& lag, bool is_ready) const;
  std::optional<Verdict> find_withdrawal(DrainView::Phase drain) const;
  std::optional<Verdict> find_stop(std::span<const FolderLag> folders) const;
  std::optional<Verdict> find_isolation();
  std::optional<Verdict> find_lag() const;
  bool is_catching_up_with(const Peer& peer) const;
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
  std::map<FolderId, FolderHealth> folders_;  // empty while the node is ready, or has one folder
  // The peers that have yet to confirm our announcement that we have caught up.
  std::map<NodeId, Request> offers_;
  // Can be true only while Announcer::caught_up is true.
  bool ready_ = false;
  bool is_stopping_ = false;
  bool is_bootstrap_held_ = false;
  std::string exclusion_;  // the daemon's reason to keep this node out of service, or ""
  // True if this node has ever been ready, or was *bootstrapped*: declared fully synced because it
  // is the cluster's first server. Saved in the index.
  bool has_caught_up_once_;
  // True if this node met a fully synced peer before it was fully synced itself. It must then never
  // bootstrap automatically. Saved in the index.
  bool has_met_fully_synced_;
  NodeRole told_role_;
  // After regaining the quorum (contact with at least half of the permanent web servers), the node
  // waits until this time for the remaining members to connect.
  std::uint64_t search_until_ms_ = 0;
};

}  // namespace syncline::core
