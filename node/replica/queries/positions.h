#pragma once
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "node/replica/peers/gossip.h"
#include "node/replica/queries/lookups.h"
#include "node/replica/queries/recent_clients.h"

namespace syncline::core {

// The answering side of a barrier. Has the changes read that applications have finished here, waits
// until they are versions, and replies with the end of this node's log.
class Positions {
 public:
  Positions(Env& env, const Ledger& ledger, const Gossip& gossip, Trees& trees, Lookups& lookups,
            RecentClients& clients)
      : env_(env),
        ledger_(ledger),
        gossip_(gossip),
        trees_(trees),
        lookups_(lookups),
        clients_(clients) {}

  void on_query(const NodeId& peer, const PositionQuery& query);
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
    auto operator<=>(const Scope&) const = default;
  };
  struct Query {
    NodeId peer;
    std::uint64_t id = 0;
    std::uint64_t client = 0;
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

  void begin_round(const Scope& scope, std::vector<Query> queries);
  bool advance(Round& round);
  bool is_published(Tree& tree, Round& round);
  void reply(const Query& query, Coverage coverage);

  Env& env_;
  const Ledger& ledger_;
  const Gossip& gossip_;
  Trees& trees_;
  Lookups& lookups_;
  RecentClients& clients_;
  std::map<Scope, std::vector<Query>> arrived_;  // in this step
  std::map<std::uint64_t, Round> rounds_;
  std::uint64_t last_round_ = 0;
  std::size_t queries_ = 0;  // in both
};

}  // namespace syncline::core
