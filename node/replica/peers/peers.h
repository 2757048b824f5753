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

// How long balancers may take to notice that a node is not ready. The checks that `syncline lb`
// prints run every second, the web server caches an answer for one more, and a node that is cut off
// notices it up to half a second after the others.
inline constexpr std::chrono::milliseconds kBalancerDelay{3'500};
// After this long without an answer a request goes to another peer.
inline constexpr std::uint64_t kRequestTimeoutMs = 10'000;
// The size that a message with many items aims at.
inline constexpr std::size_t kBatchBytes = 512 * 1024;

// What this node knows of a member at the other end of a link.
struct Peer {
  static constexpr std::uint32_t kRttUnknown = UINT32_MAX;

  NodeId node{};
  std::string name{};
  bool greeted = false;  // its Hello has arrived
  bool ready = false;
  bool behind = false;  // see Announce
  NodeRole role{};
  std::uint32_t rtt_ms = kRttUnknown;
  ActorId actor{};
  VersionVector vector{};       // what the peer holds
  Goal catch_up_goal{};         // what we must hold to have caught up with the peer
  std::set<ActorId> leads{};    // includes every actor of which the peer holds more than we do
  std::uint64_t announces = 0;  // received on this link
  std::map<VectorPage::Of, VersionVector> pages{};  // of the next Hello or Announce

  // Owned by ClockGuard.
  struct Clock {
    std::int64_t offset_ms = 0;  // the peer's wall clock minus our monotonic clock
    bool far_behind = false;
  } clock{};

  // Owned by Announcer.
  struct Told {
    std::set<ActorId> news{};      // other actors, whose entries of our vector are still to be told
    std::set<ActorId> digested{};  // the same, but a Digest has stood for them
    std::uint64_t own_seq = 0;     // of our actor; told or pushed
    std::uint64_t announces = 0;   // sent on this link
    ActorId actor{};
    bool caught_up = false, behind = false;
    NodeRole role{};
    bool is_neighbour = false;  // hears at once of what third nodes write
    std::uint64_t announce_ms = kNever, digest_ms = 0, digest_deadline_ms = 0;
    std::size_t unacknowledged_bytes = 0;  // received since our last announcement
  } told{};

  // Owned by LogSender.
  struct Push {
    struct Flight {
      std::uint64_t upto = 0;  // seq
      std::size_t bytes = 0;
    };
    bool on = true;                // false: the peer has to ask for our versions
    std::uint64_t from_seq = 0;    // everything above has been handed to the link
    std::deque<Flight> flights{};  // pushed and not acknowledged
    std::size_t flight_bytes = 0;
    std::uint64_t progress_ms = 0;
    // A Need that we expect our pushes to answer.
    std::uint64_t deferred_seq = UINT64_MAX, deferred_until_ms = 0;
    std::uint64_t ahead_second = 0;  // see LogSender::send_ahead()
    std::size_t ahead_bytes = 0;     // in that second
  } push{};

  // Owned by LogReceiver.
  struct Pull {
    ActorId lost_pushes{};                     // the peer has dropped pushes of this actor
    std::map<ActorId, std::uint64_t> asked{};  // the unanswered requests, and their times
    std::deque<ActorId> waiting{};             // leads to ask for when answers have come
    Throttle throttle{};                       // of the passes over the leads
  } pull{};
};

// The linked peers, by ascending id.
class Peers {
 public:
  Peers(const Env& env, const MemberIds& members) : env_(env), members_(members) {}

  auto begin() { return links_.begin(); }
  auto end() { return links_.end(); }
  auto begin() const { return links_.begin(); }
  auto end() const { return links_.end(); }
  bool empty() const { return links_.empty(); }

  // Returns null if there is no link. The pointer is valid until the link goes down.
  Peer* find(const NodeId& node);
  // Returns null also until the peer has greeted.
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
  // True if this node holds all that its peers have announced. Passes over all their vectors.
  bool lacks_nothing() const {
    return !any([this](const Peer& peer) { return !env_.index.vector().covers(peer.vector); });
  }

  // True if this node can fill from a peer, and be fully synced afterwards.
  bool has_source() const {
    return any([](const Peer& peer) { return peer.role.is_source(); });
  }

  // Another member counts as linked once it has greeted.
  bool any_member_linked() const;
  bool all_members_linked() const;

  // True if balancers may send readers to the member: it is ready, or was a moment ago.
  bool may_have_readers(const NodeId& node) const;
  // Returns when may_have_readers() next changes by time alone.
  std::uint64_t next_readers_change_ms() const;

  Peer& add(const NodeId& node);
  void remove(const NodeId& node);
  void mark_greeted(Peer& peer);
  void set_ready(Peer& peer, bool ready);

 private:
  const Env& env_;
  const MemberIds& members_;
  std::map<NodeId, Peer> links_;
  std::map<NodeId, std::uint64_t> readers_until_ms_;
};

}  // namespace syncline::core
