#pragma once
#include "node/replica/peers/disposer.h"
#include "node/replica/peers/log_receiver.h"
#include "node/replica/peers/log_sender.h"
#include "node/replica/peers/requests.h"
#include "node/replica/peers/roll_calls.h"
#include "node/replica/peers/tombstone_collector.h"

namespace syncline::core {

// Exchanges log entries with the connected peers, so that all nodes learn the same versions
// (anti-entropy). It owns the parts that do this work, and routes events and messages to them. See
// protocol/PROTOCOL.md.
class Gossip {
 public:
  Gossip(Env& env, Ledger& ledger);

  Peers peers;
  Requests requests;
  Problems problems;  // those that concern the whole node, and not one folder
  ClockGuard clock;
  TombstoneCollector collector;
  Disposer disposer;
  RollCalls roll_calls;
  Announcer announcer;
  LogSender sender;
  LogReceiver receiver;

  void on(const LinkUp& event) { announcer.on_link_up(peers.add(event.peer)); }
  void on(const LinkPath& event);
  void on(const LinkDown& event);
  void on(const SendRefused& event);
  void on(const LaneWritable& event);

  // Returns nullopt for a message that is to be ignored.
  std::optional<Message> decode(Peer& peer, const SharedBytes& bytes);
  // Returns true if this is the first accepted Hello (a peer's opening message) of the connection,
  // which makes the peer usable.
  bool on(Peer& peer, Hello& hello);
  void on(Peer& peer, Announce& announce);
  void on(Peer& peer, const VectorPage& page);
  void on(Peer& peer, const Digest& digest);

  // Records that a member refuses to sync with this node (see Replica::refused_by()). The refusal
  // is kept until that member sends an acceptable Hello. Otherwise a node that was refused as a
  // clone of another would go into service as soon as the refusing member went down.
  void on_refusal(const NodeId& member, std::string why, bool mutual);
  // Returns why this node knows that it cannot sync with anybody, or "".
  std::string exclusion() const;
  // Returns a warning if the cluster is near its limit of version vector entries, or "". Each start
  // of a node adds one.
  std::string actor_limit_warning() const;

  void tick();
  std::uint64_t next_tick_ms() const;
  // Pushes the log entries to the peers that this node has written since the last call.
  void flush();
  std::vector<PeerView> views() const;
  // Returns how many of this node's log entries a disconnected member did not have when it was last
  // connected, or nullopt if that is unknown.
  std::optional<std::uint64_t> behind_of_absent(const NodeId& node) const;
  // See Replica::held_by().
  const VersionVector* held_by(const NodeId& node) const;

 private:
  // A summary of a peer's version vector at the end of its connection. Keeping the whole vector of
  // each peer would take too much memory, unless it is small.
  struct LastHeld {
    std::uint64_t down_ms = 0;
    std::uint64_t positions = 0;  // the sum of the vector's sequence numbers
    VersionVector leads;          // its entries that were above ours
    std::optional<VersionVector> whole{};
  };
  void remember(const Peer& peer);
  bool is_in_agreement() const;

  Env& env_;
  Ledger& ledger_;
  std::map<NodeId, LastHeld> last_held_;  // at most limits::members; the oldest is dropped
  std::map<NodeId, std::string> refusals_;
};

}  // namespace syncline::core
