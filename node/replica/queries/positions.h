#pragma once
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "node/replica/peers/gossip.h"
#include "node/replica/queries/other_visitors.h"

namespace syncline::core {

// The one flush, for barriers, `wait`, stops, drains and hand-overs. Has the changes read that
// applications have finished here, waits until they are versions, and replies with the end of this
// node's log.
class Positions {
 public:
  Positions(Env& env, const Ledger& ledger, Gossip& gossip, Trees& trees, RecentClients& clients,
            const OtherVisitors& others)
      : env_(env),
        ledger_(ledger),
        gossip_(gossip),
        trees_(trees),
        clients_(clients),
        others_(others) {}

  void on_query(const Peer& peer, const PositionQuery& query);
  void on_query(const Peer& peer, const ChangesQuery& query);
  // The same for this node itself, and for all folders. `done` gets no error.
  enum class Extent : std::uint8_t {
    visitors_files,
    everything
  };  // see PathTable::has_read_everything()
  [[nodiscard]] Request flush(Extent extent, Requests::Handler<PositionReply> done);
  void on(const ChangesFlushed& event);
  void on_link_down(const NodeId& peer);
  // Call after Gossip::flush(), so that the versions leave before the replies that name them.
  void tick();
  std::uint64_t next_tick_ms() const;

 private:
  // How much the queries of a round need.
  struct Scope {
    ClientRole role = ClientRole::reader;
    // Only the first scan finds a chunk that was written while this node was down.
    bool needs_scan = false;
    FolderId folder = 0;  // as in ChangesQuery
    std::string path{};
    bool everything = false;
    bool has(FolderId id) const { return folder == 0 || folder == id; }
    auto operator<=>(const Scope&) const = default;
  };
  struct Query {
    NodeId peer;
    std::uint64_t id = 0;
    std::optional<std::uint64_t> client{};  // of a barrier
    LastSeen last_seen{};
  };
  // The queries of one step and one scope. They share a flush of each folder.
  struct Round {
    Scope scope;
    std::vector<Query> queries;
    std::uint64_t deadline_ms = 0;
    std::set<FolderId> unflushed{};
    std::optional<ChangeTicket> upto{};  // set once all folders are flushed
    Coverage coverage = Coverage::complete;
  };

  void enqueue(const Scope& scope, const Query& query);
  void begin_round(const Scope& scope, std::vector<Query> queries);
  bool advance(Round& round);
  bool is_published(Tree& tree, Round& round);
  Dot position_for(const Scope& scope) const;
  void reply(const Query& query, const Dot& position, Coverage coverage);

  Env& env_;
  const Ledger& ledger_;
  Gossip& gossip_;
  Trees& trees_;
  RecentClients& clients_;
  const OtherVisitors& others_;
  std::map<Scope, std::vector<Query>> arrived_;  // in this step
  std::map<std::uint64_t, Round> rounds_;
  std::uint64_t last_round_ = 0;
  std::size_t queries_ = 0;  // in both
};

}  // namespace syncline::core
