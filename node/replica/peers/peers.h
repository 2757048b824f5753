#pragma once
#include <algorithm>
#include <deque>
#include <map>
#include <set>

#include "node/replica/base/problems.h"
#include "node/replica/base/throttle.h"
#include "node/replica/ledger/member_ids.h"
#include "node/replica/peers/goal.h"

namespace syncline::core {

// How long load balancers may take to notice that a node is not *ready* (fit to serve users). The
// health checks that `syncline lb` generates run every second, the web server caches an answer for
// one more second, and a node that is cut off notices that up to half a second later than the
// others.
inline constexpr std::chrono::milliseconds kBalancerDelay{3'500};
// After this long without an answer a request goes to another peer.
inline constexpr std::uint64_t kRequestTimeoutMs = 10'000;
// The target size of a message that carries many items.
inline constexpr std::size_t kBatchBytes = 512 * 1024;

// What this node knows about a connected member. The object lasts for one connection.
struct Peer {
  static constexpr std::uint32_t kRttUnknown = UINT32_MAX;

  NodeId node{};
  std::string name{};
  bool greeted = false;  // its Hello, the opening message of a connection, has arrived
  bool ready = false;
  bool behind = false;  // it reports a replication lag above half of its limit
  NodeRole role{};
  std::uint32_t rtt_ms = kRttUnknown;
  ActorId actor{};
  VersionVector vector{};  // how far the peer is known to have each log
  Goal catch_up_goal{};    // what we must hold to have caught up with the peer
  // The logs in which the peer is ahead of us. It may also list some in which we have caught up
  // since.
  std::set<ActorId> leads{};
  std::uint64_t announces = 0;  // the number of Announce messages received on this connection
  // The parts of large vectors that have arrived ahead of the Hello or the Announce (an update of
  // the vector) to which they belong.
  std::map<VectorPage::Of, VersionVector> pages{};

  // The peer's clock. Maintained by ClockGuard.
  struct Clock {
    std::int64_t offset_ms = 0;  // the peer's wall clock minus our monotonic clock
    bool far_behind = false;
  } clock{};

  // What this node has told the peer about itself. Maintained by Announcer.
  struct Told {
    // Other actors (runs of nodes, each with its own log) whose entries in our version vector have
    // risen since we last told the peer.
    std::set<ActorId> news{};
    // Actors that were in `news` when a Digest (a hash of our version vector) was sent, so that the
    // peer was told only by a hash.
    std::set<ActorId> digested{};
    std::uint64_t own_seq = 0;    // how far our own log has been announced or pushed
    std::uint64_t announces = 0;  // the number of Announce messages sent on this connection
    ActorId actor{};
    bool caught_up = false, behind = false;
    NodeRole role{};
    bool is_neighbour = false;  // we tell it promptly when we receive other nodes' versions
    std::uint64_t announce_ms = kNever, digest_ms = 0, digest_deadline_ms = 0;
    std::size_t unacknowledged_bytes = 0;  // received since our last announcement
  } told{};

  // The state of *pushing*: sending our new log entries to the peer unasked. Maintained by
  // LogSender.
  struct Push {
    // A group of consecutive pushes.
    struct Flight {
      std::uint64_t upto = 0;  // the sequence number of its last entry
      std::size_t bytes = 0;
    };
    bool on = true;                // false: the peer has to ask for our versions
    std::uint64_t from_seq = 0;    // while `on`, all entries after this one have been sent
    std::deque<Flight> flights{};  // pushed and not acknowledged
    // The sum of the bytes in `flights`.
    std::size_t flight_bytes = 0;
    // When the peer last acknowledged a flight, or `flights` stopped being empty.
    std::uint64_t progress_ms = 0;
    // The last entry that it has acknowledged, and like `progress_ms` for single entries. On a slow
    // line, a whole flight takes seconds.
    std::uint64_t acknowledged_seq = 0, acknowledged_ms = 0;
    // The start of a request (Need) for entries that were already pushed, and the time until which
    // we rely on those pushes instead of sending the entries again.
    std::uint64_t deferred_seq = UINT64_MAX, deferred_until_ms = 0;
    // The rate limit of LogSender::send_ahead(): the current second, and the bytes sent in it.
    std::uint64_t ahead_second = 0;
    std::size_t ahead_bytes = 0;
  } push{};

  // The state of requesting logs from the peer. Maintained by LogReceiver.
  struct Pull {
    ActorId lost_pushes{};  // the peer could not send some pushes of this actor; request them now
    std::map<ActorId, std::uint64_t> asked{};  // the unanswered requests, and their times
    std::deque<ActorId> waiting{};  // the logs to request once `asked` is below its limit
    Throttle throttle{};            // limits how often `leads` is searched
  } pull{};
};

// The connected peers, in ascending order of their IDs.
class Peers {
 public:
  Peers(const Env& env, const MemberIds& members) : env_(env), members_(members) {}

  auto begin() { return links_.begin(); }
  auto end() { return links_.end(); }
  auto begin() const { return links_.begin(); }
  auto end() const { return links_.end(); }
  bool empty() const { return links_.empty(); }

  // Returns null if the node is not connected. The pointer is valid until the connection ends.
  Peer* find(const NodeId& node);
  // Like find(), but also returns null if the peer's Hello has not arrived yet.
  const Peer* greeted(const NodeId& node) const;
  template <class Predicate>
  bool any(Predicate holds) const {
    return std::ranges::any_of(links_, [&](const auto& link) { return holds(link.second); });
  }
  // True if some peer holds more of the actor's log than this node.
  bool has_more_of(const ActorId& actor) const;
  bool has_caught_up_with(const Peer& peer) const {
    return peer.catch_up_goal.is_reached_by(env_.index.vector());
  }
  bool is_catching_up() const {
    return any([this](const Peer& peer) { return !has_caught_up_with(peer); });
  }
  // True if this node has all log entries that its peers have announced. Costs O(peers * actors).
  bool has_all_announced() const {
    return !any([this](const Peer& peer) { return !env_.index.vector().covers(peer.vector); });
  }

  // True if some peer has a complete, working copy, from which a new node can get all files.
  bool has_source() const {
    return any([](const Peer& peer) { return peer.role.is_source(); });
  }

  // These consider only the other members, and count one as connected once its Hello has arrived.
  bool any_member_linked() const;
  bool all_members_linked() const;

  // True if load balancers may send users to the member for the folder: it passes the health check,
  // or did a moment ago.
  bool may_have_readers(const NodeId& node, FolderId folder) const;
  // Returns when may_have_readers() next changes by time alone.
  std::uint64_t next_readers_change_ms() const;

  Peer& add(const NodeId& node);
  void remove(const NodeId& node);
  void mark_greeted(Peer& peer);
  void set_state(Peer& peer, bool ready, const NodeRole& role);

 private:
  const Env& env_;
  const MemberIds& members_;
  std::map<NodeId, Peer> links_;
  // For members that have stopped being ready, the time until which users may still be sent there.
  std::map<NodeId, std::uint64_t> readers_until_ms_;
};

}  // namespace syncline::core
