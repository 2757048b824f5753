#pragma once
#include <map>

#include "node/replica/peers/announcer.h"
#include "node/replica/peers/clock_guard.h"
#include "node/replica/peers/early_versions.h"
#include "node/replica/peers/forks.h"
#include "node/replica/peers/provisional_logs.h"
#include "node/replica/peers/stale_peers.h"

namespace syncline::core {

// Requests the log entries that peers have and this node does not. It checks the Entries messages
// that arrive, whether requested or *pushed* (sent unasked by their writer), and hands their
// entries to the Ledger, which merges them into the index. Each log belongs to one *actor*, a
// single run of a node.
class LogReceiver {
 public:
  LogReceiver(Env& env, Ledger& ledger, Peers& peers, Requests& requests, ClockGuard& clock,
              Announcer& announcer, const RollCalls& roll_calls, Problems& problems)
      : forks(env, ledger, peers, requests, roll_calls),
        early(env, peers),
        env_(env),
        ledger_(ledger),
        peers_(peers),
        clock_(clock),
        announcer_(announcer),
        problems_(problems),
        provisional_(env, peers),
        stale_(env, ledger, peers) {}

  Forks forks;
  EarlyVersions early;

  // Notes that the peer holds the logs up to these positions.
  void learn(Peer& peer, const VersionVector& positions);
  // Requests the logs in which the peer is ahead. Unless `at_once` is set, it first waits a moment,
  // because the writer's push may already be on its way.
  void fill_gaps(Peer& peer, bool at_once);
  // Asks the peer for the next entries of the actor's log, unless they have already been requested.
  void request(const NodeId& peer, const ActorId& actor);
  void on_greeted(Peer& peer);
  void on_entries(Peer& peer, Entries& entries);
  // Call this after the peer has been removed from Peers.
  void on_link_down(const NodeId& node);

  void tick();
  std::uint64_t next_tick_ms() const;
  bool idle() const;

  void check_invariants(InvariantReport& report) const { provisional_.check_invariants(report); }

 private:
  struct Request {
    NodeId peer;
    std::uint64_t after = 0, sent_ms = 0;
  };
  bool is_caught_up() const { return requests_.empty() && gap_since_ms_.empty(); }
  void take_ahead(Peer& peer, Entries& entries);
  bool take_request(const NodeId& peer, const Entries& reply);
  std::uint64_t timeout_ms(const Peer& peer, const ActorId& actor) const;
  void ask_waiting(Peer& peer);
  void take_entries(Peer& peer, Entries& entries);
  bool has_capacity(const Peer& peer) const;
  void advance(const VersionVector& positions);
  void confirm_logs_of(const NodeId& node);

  Env& env_;
  Ledger& ledger_;
  Peers& peers_;
  ClockGuard& clock_;
  Announcer& announcer_;
  Problems& problems_;
  ProvisionalLogs provisional_;
  StalePeers stale_;
  // The unanswered requests (Need messages). Each log is requested from one peer at a time.
  std::map<ActorId, Request> requests_;
  // The logs in which some peer is ahead, and since when this node has been waiting for each.
  std::map<ActorId, std::uint64_t> gap_since_ms_;
  bool any_leads_ = false;  // if false, no peer is ahead in any log, so tick() skips the search
};

}  // namespace syncline::core
