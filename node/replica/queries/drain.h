#pragma once
#include <map>
#include <set>

#include "node/replica/barrier/positions.h"
#include "node/replica/peers/gossip.h"
#include "node/replica/queries/folder_drains.h"
#include "node/replica/queries/settlements.h"

namespace syncline::core {

// Implements `syncline drain` (see Replica::drain()), which takes a node out of
// service once a peer has all of its versions and their contents.
//
// The draining node works in *rounds*: it sends Settle to its peers, and each peer answers Settled
// when it has everything. After the first confirmed round, the node reports that it is not ready
// for users. It then waits for the load balancer to notice, and repeats the rounds until its last
// uploads are confirmed, too.
class Drain {
 public:
  Drain(Env& env, const Ledger& ledger, Gossip& gossip, Trees& trees, Positions& positions,
        Settlements& settlements);

  // Begins to drain. `for_good` means that the node is leaving the cluster. Fails with
  // Error::refused if there is no other member.
  Status start(bool for_good);
  void resume();
  void want_copies(bool wanted);
  DrainView::Phase phase() const { return phase_; }
  DrainView view() const;

  void on_link_up(Peer& peer);
  void on_link_down(const NodeId& peer);
  void tick();
  std::uint64_t next_tick_ms() const;

 private:
  using Phase = DrainView::Phase;
  // The steps of a round. It first *flushes* (turns all local changes into versions), because peers
  // can confirm only versions, and then asks the peers.
  enum class Round : std::uint8_t { none, flushing, asking };
  void ask(Peer& peer);
  void on_settled(const Peer& peer);
  void begin_round_if_due();
  void on_flushed(Coverage coverage);

  Env& env_;
  const Ledger& ledger_;
  Gossip& gossip_;
  Trees& trees_;
  Positions& positions_;
  Settlements& settlements_;
  FolderDrains folders_;  // empty outside Phase::replicating

  Phase phase_;
  bool wants_copies_ = false;  // run a round even if the node is not draining
  Round round_ = Round::none;
  Request flush_;                    // may belong to a round that was abandoned
  std::map<NodeId, Request> asked_;  // the Settle requests of the latest round
  std::uint64_t asked_seq_ = 0;      // the end of this node's log when they were sent
  std::uint64_t unready_ms_ = 0;     // when Phase::leaving began
  std::set<NodeId> confirmed_;       // the connected peers that have answered them
};

}  // namespace syncline::core
