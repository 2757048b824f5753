#pragma once
#include <deque>
#include <map>
#include <optional>
#include <string>

#include "node/replica/health/health.h"
#include "node/replica/queries/own_visitors.h"

namespace syncline::core {

// The asking side of a barrier. See Replica::start_barrier(), and "Barriers" in PROTOCOL.md.
//
// A barrier asks the servers that its client may have used for their positions. It waits until this
// node holds the logs that far, and then until the disk shows what it holds. This is Raft's
// ReadIndex (Ongaro's thesis, section 6.4), with every member as the leader of its own log.
//
// Example: Ann's first request comes to A. A asks B and C, and both say "not seen". Her next
// requests on A ask nobody. Then the balancer moves her to B. B asks A and C, and waits for A's
// files. For five minutes her requests on B ask A, because a long request may still write there.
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

  // See Replica::pass_without_barrier().
  bool pass_staying_client(const Visit& visit);
  std::uint64_t start(const Visit& visit);

  // Call before the peer is removed.
  void on_link_down(const NodeId& node);
  void tick();
  std::uint64_t next_tick_ms() const;

 private:
  using Upload = PositionReply::Upload;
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
    RecentClients::Tracking tracking;
    bool is_new = false;       // its client is not tracked
    bool is_uploader = false;  // on any server, this one included
    // The client's highest role on another server. Without one, the disk lacks nothing of its own.
    std::optional<ClientRole> role{};
    std::map<NodeId, Asked> peers{};
    std::optional<ChangeTicket> upto{};  // set once the logs are here
    std::string unverified_reason{};     // why the request may miss a change
    std::string breach{};                // the same, and an uploader is refused for it
    std::string delay{};                 // as in BarrierResult
    bool is_conclusive = true;           // false: the client's next barrier must ask the same

    void raise_role(ClientRole other);
    std::uint64_t started_ms() const { return tracking.since_ms; }
    std::uint64_t deadline_ms() const;
    bool may_be_refused() const {
      return role == ClientRole::uploader && visit.kind != Visit::Kind::read;
    }
  };
  // What a linked peer owes to all barriers together.
  struct Debt {
    // Since when a query is open, or its position has not arrived.
    std::uint64_t since_ms = kNever, to_uploaders_since_ms = kNever;
    std::optional<Dot> position{};  // the first one since then
    std::deque<Request> late{};  // of barriers that are over: a reply shows that the peer is back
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
  std::map<std::uint64_t, Barrier> barriers_;
  std::map<std::uint64_t, std::size_t> waiting_by_client_;
  std::map<NodeId, Debt> debts_;
  std::uint64_t last_id_ = 0;
};

}  // namespace syncline::core
