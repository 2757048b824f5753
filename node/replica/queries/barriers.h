#pragma once
#include <deque>
#include <map>
#include <optional>
#include <string>

#include "node/replica/health/health.h"
#include "node/replica/queries/lookups.h"
#include "node/replica/queries/recent_clients.h"

namespace syncline::core {

// An upload is taken to be written and published this long after its barrier. If its server is lost
// sooner, the chunk may be lost with it.
inline constexpr std::uint64_t kUploadInDoubtMs = 30'000;

// The asking side of a barrier. See Replica::start_barrier(), and "Barriers" in PROTOCOL.md.
//
// A barrier asks every linked peer for its position, waits until this node holds the logs that far,
// and then until the disk shows what it holds. This is Raft's ReadIndex (Ongaro's thesis, section
// 6.4), with every member as the leader of its own log.
class Barriers {
 public:
  Barriers(Env& env, const MemberIds& members, Gossip& gossip, Trees& trees, const Health& health,
           Lookups& lookups, RecentClients& clients)
      : env_(env),
        members_(members),
        gossip_(gossip),
        trees_(trees),
        health_(health),
        lookups_(lookups),
        clients_(clients) {}

  std::uint64_t start(const Visit& visit);
  std::optional<NodeId> peer_without_barriers() const;
  // True if a web server has asked for a barrier since this node's start.
  bool are_in_use() const { return last_id_ > 0; }

  // Call when a draining peer asks whether this node has all of its files.
  void on_handover(const Peer& peer);
  // Call before the peer is removed.
  void on_link_down(const NodeId& node);
  void tick();
  std::uint64_t next_tick_ms() const;

 private:
  // One peer's part in a barrier.
  struct Asked {
    std::optional<Dot> position{};  // set by its reply
    bool vouches = true;            // false: it cannot tell what was written on its server
    bool is_awaited = true;
    std::optional<std::uint64_t> since_power_loss_ms{};  // as in PositionReply
    Request request{};
  };
  struct Barrier {
    Visit visit;
    ClientRole role = ClientRole::reader;
    std::uint64_t started_ms = 0;
    std::map<NodeId, Asked> peers{};
    std::optional<ChangeTicket> upto{};  // set once the logs are here
    std::string doubt{};                 // why the request may miss somebody else's change
    std::string breach{};                // why it may miss its own client's change

    std::uint64_t deadline_ms() const;
    bool may_be_refused() const {
      return role == ClientRole::uploader && visit.kind != Visit::Kind::read;
    }
  };
  // What all barriers together know of a peer.
  struct PeerState {
    // Since when a query of each role is open, or its position has not arrived.
    std::map<ClientRole, std::uint64_t> owing_since_ms{};
    std::optional<Dot> owed{};     // the first position since then
    std::uint64_t vouched_ms = 0;  // until then it could publish what was written there
    std::uint64_t lost_ms = 0;     // `vouched_ms` at the end of its last link
    bool is_handing_over = false;
    std::deque<Request> late{};  // of barriers that are over: a reply shows that the peer is back
  };

  void ask(std::uint64_t id, Barrier& barrier, const NodeId& peer);
  void on_reply(std::uint64_t id, const Peer& peer, const PositionReply& reply);
  void keep_late_requests(Barrier& barrier);
  std::string own_problem() const;
  std::string lost_upload(const Barrier& barrier) const;
  std::uint64_t safe_until_ms(const Barrier& barrier, const RecentClients::Upload& upload) const;
  bool holds(const Dot& position) const;
  std::uint64_t awaited_since_ms(const Barrier& barrier, const NodeId& peer) const;
  std::optional<NodeId> advance_peers(Barrier& barrier);
  std::pair<Obstacle, Tree*> advance_disk(Barrier& barrier);
  std::optional<BarrierResult> advance(Barrier& barrier);
  BarrierResult time_out(const Barrier& barrier, std::string reason) const;
  std::string describe(const NodeId& node, const Asked& asked) const;
  std::string name_of(const NodeId& node) const;

  Env& env_;
  const MemberIds& members_;
  Gossip& gossip_;
  Trees& trees_;
  const Health& health_;
  Lookups& lookups_;
  RecentClients& clients_;
  std::map<std::uint64_t, Barrier> barriers_;
  std::map<std::uint64_t, std::size_t> waiting_by_client_;
  std::map<NodeId, PeerState> states_;  // of linked peers, and of those lost within kUploaderMs
  std::uint64_t last_id_ = 0;
};

}  // namespace syncline::core
