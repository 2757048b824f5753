#pragma once
#include <deque>
#include <map>
#include <optional>
#include <string>

#include "node/replica/barrier/own_visitors.h"
#include "node/replica/health/health.h"

namespace syncline::core {

// Runs the barriers of this node's web server. A barrier delays a client's request until this disk
// has the files that the client wrote on other servers. Positions is the answering side. See also
// Replica::start_barrier(), and "Barriers" in PROTOCOL.md.
//
// A barrier asks each server that its client may have used for its *position*, the end of its log.
// It waits until this node has received the logs that far, and then until the received versions are
// on the disk. This is Raft's ReadIndex (Ongaro's thesis, section 6.4), with every member as the
// leader of its own log.
//
// Example: Ann's first request comes to A. A asks B and C, and both say that they have not seen
// her. Her next requests on A ask nobody. Then the load balancer sends her to B. B asks A and C,
// and waits for A's files. For five minutes her requests on B ask A, because a long request of hers
// may still be writing on A.
class Barriers {
 public:
  Barriers(Env& env, const MemberIds& members, Gossip& gossip, Trees& trees, const Health& health,
           RecentClients& clients, OtherVisitors& others, OwnVisitors& own)
      : env_(env),
        members_(members),
        gossip_(gossip),
        trees_(trees),
        health_(health),
        clients_(clients),
        others_(others),
        own_(own) {}

  // The fast path for a client that has stayed on this server. If no peer has to be asked, records
  // the request and returns true. Otherwise changes nothing, and the caller must call start().
  bool pass_staying_client(const Visit& visit);
  // Starts a barrier and returns its ID. A BarrierOver notification with that ID reports the
  // result.
  std::uint64_t start(const Visit& visit);

  // Call this before the peer is removed from Peers, because it needs the peer's name.
  void on_link_down(const NodeId& node);
  void tick();
  std::uint64_t next_tick_ms() const;

  void check_invariants(InvariantReport& report) const;

 private:
  using Upload = PositionReply::Upload;
  // The state of a barrier's query to one peer.
  struct Asked {
    std::optional<Dot> position{};  // the end of the peer's log; unset until it replies
    // False if `position` may not cover what was written on the peer, because one of its folders
    // has stopped syncing or its clock is wrong.
    bool covers_its_writes = true;
    // Becomes false when the log has arrived up to `position`, or the wait for it has timed out.
    bool is_awaited = true;
    // The peer's uptime, if it has started after a power loss.
    std::optional<std::uint64_t> since_power_loss_ms{};
    Request request{};
  };
  // One waiting request.
  struct Barrier {
    Visit visit;
    RecentClients::Tracking tracking;
    bool is_new = false;       // other servers do not report this client's requests to us yet
    bool is_uploader = false;  // the client has uploaded recently, here or on another server
    // The client's highest role on any other server: whether it has lately only read there, sent a
    // small POST or the like, or uploaded. It decides which files the barrier waits for. If it is
    // unset, the client is not known to have used another server, so there are no files to wait
    // for.
    std::optional<ClientRole> role{};
    std::map<NodeId, Asked> peers{};
    // The last change that must reach the disk. It is set once the peers' logs have arrived.
    std::optional<ChangeTicket> upto{};
    // If not empty, says why the request may miss a change. The request goes on as possibly stale.
    std::string unverified_reason{};
    // Like `unverified_reason`, but so serious that an uploader's write request is refused.
    std::string refusal_reason{};
    std::string delay{};  // what the barrier was waiting for when it became slow
    // False if the barrier could not find out where the client's files are. Its findings are then
    // not remembered, so that the client's next barrier asks the same servers again.
    bool is_conclusive = true;

    void raise_role(ClientRole other);
    std::uint64_t started_ms() const { return tracking.since_ms; }
    std::uint64_t deadline_ms() const;
    bool may_be_refused() const {
      return role == ClientRole::uploader && visit.kind != Visit::Kind::read;
    }
  };
  // How long a connected peer has kept barriers waiting. All barriers share this record, so that a
  // peer that hangs causes one timeout, and not one for every request.
  struct PeerWait {
    // Since when this node has been waiting for a reply, or for the log up to `position`; kNever if
    // it is not waiting. The first time ignores the queries of uploaders, which may take long. The
    // second counts all queries, and is used for the timeouts of uploaders.
    std::uint64_t since_ms = kNever, any_query_since_ms = kNever;
    std::optional<Dot> position{};  // from the peer's first reply since those times
    // Unanswered queries of barriers that have ended. They stay open because a late reply shows
    // that the peer is responding again.
    std::deque<Request> late{};
  };

  std::vector<Upload> uploads_elsewhere(std::uint64_t client) const;
  bool took_upload(std::uint64_t client, const NodeId& server) const;
  bool must_ask(std::uint64_t client, const Peer& peer) const;
  bool is_full(std::uint64_t client) const;
  void tell_upload(const Visit& visit);
  void ask(std::uint64_t id, Barrier& barrier, const Peer& peer);
  void on_reply(std::uint64_t id, const Peer& peer, const PositionReply& reply);
  void on_upload_heard(std::uint64_t id, Barrier& barrier, const Upload& upload);
  void finish(std::uint64_t id, Barrier& barrier, BarrierResult result);
  void check_own_state(Barrier& barrier) const;
  bool may_be_lost(const Barrier& barrier, const Upload& upload) const;
  void note_lost_upload(Barrier& barrier, const NodeId& server) const;
  bool holds(const Dot& position) const;
  std::uint64_t awaited_until_ms(const Barrier& barrier, const NodeId& peer) const;
  std::optional<NodeId> advance_peers(Barrier& barrier);
  std::pair<Obstacle, Tree*> advance_disk(Barrier& barrier);
  std::optional<BarrierResult> advance(Barrier& barrier);
  std::optional<BarrierResult> wait(Barrier& barrier,
                                    const std::function<std::string()>& cause) const;
  std::string describe(const NodeId& node, const Asked& asked) const;
  std::string describe(const Obstacle& obstacle, Tree& tree) const;
  std::string name_of(const NodeId& node) const;

  Env& env_;
  const MemberIds& members_;
  Gossip& gossip_;
  Trees& trees_;
  const Health& health_;
  RecentClients& clients_;
  OtherVisitors& others_;
  OwnVisitors& own_;
  // The waiting barriers by ID, at most limits::barriers.
  std::map<std::uint64_t, Barrier> barriers_;
  // The number of entries of `barriers_` for each client. No count is zero.
  std::map<std::uint64_t, std::size_t> waiting_by_client_;
  // Has an entry for every peer that a waiting barrier has asked.
  std::map<NodeId, PeerWait> peer_waits_;
  std::uint64_t last_id_ = 0;
};

}  // namespace syncline::core
