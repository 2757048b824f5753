#pragma once
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "node/replica/barrier/other_visitors.h"
#include "node/replica/peers/gossip.h"

namespace syncline::core {

// Tells a peer how much of this node's log it needs in order to have everything that was written on
// this server so far. First it *flushes*: all changes that applications have finished here are
// read, and published as versions. It then replies with the *position*, the end of this node's log.
// Barriers, `syncline wait`, `syncline drain` and shutdowns all flush through this class. A
// *barrier* delays a web request until the files that its client wrote on other servers have
// arrived.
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
  // What a flush for this node itself must publish. `visitors_files` means the changes that the
  // barrier of a client that has uploaded would wait for. `everything` has no timeout, and also
  // waits for changes of attributes, open files and scans.
  enum class Extent : std::uint8_t { visitors_files, everything };
  // Flushes all folders for this node itself. `done` always gets a reply, never an error.
  [[nodiscard]] Request flush(Extent extent, Requests::Handler<PositionReply> done);
  // Like Extent::everything, for one directory. An empty path is the root of the folder. The flush
  // does not wait for a periodic scan, and ends early if the request is cancelled.
  [[nodiscard]] Request flush(const PathKey& directory, Requests::Handler<PositionReply> done);
  void on(const ChangesFlushed& event);
  void on_link_down(const NodeId& peer);
  // Call after Gossip::flush(), so that the versions leave before the replies that name them.
  void tick();
  std::uint64_t next_tick_ms() const;

  void check_invariants(InvariantReport& report) const;

 private:
  // Which changes must be published before a query can be answered.
  struct Scope {
    ClientRole role = ClientRole::reader;
    // Also wait for the first scan, because only that finds what was uploaded while this node was
    // down.
    bool needs_scan = false;
    FolderId folder = 0;  // 0 means all folders
    std::string path{};
    bool everything = false;
    bool with_attributes = false;  // `everything` includes this, but has no timeout
    bool is_barrier = false;
    bool has(FolderId id) const { return folder == 0 || folder == id; }
    auto operator<=>(const Scope&) const = default;
  };
  struct Query {
    NodeId peer;
    std::uint64_t id = 0;
    std::optional<std::uint64_t> client{};  // set if the query comes from a barrier
    LastSeen last_seen{};
  };
  // The queries with the same scope that arrived since the previous tick. They share one flush.
  struct Round {
    Scope scope;
    std::vector<Query> queries;
    std::uint64_t deadline_ms = 0;
    // The folders whose file watcher has yet to deliver its queued events (FlushChanges).
    std::set<FolderId> unflushed{};
    // The last change that must be published. It is set once `unflushed` is empty.
    std::optional<ChangeTicket> upto{};
    Coverage coverage = Coverage::complete;
    std::set<FolderId> expedited{};  // the folders whose delayed reads were made due
    bool needs_scans = false;        // see ChangesFlushed
  };

  void enqueue(const Scope& scope, const Query& query);
  Request flush_own(const Scope& scope, Requests::Handler<PositionReply> done);
  bool is_abandoned(const Round& round) const;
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
  std::map<Scope, std::vector<Query>> arrived_;  // the next tick makes rounds of these
  std::map<std::uint64_t, Round> rounds_;
  std::uint64_t last_round_ = 0;
  std::size_t queries_ = 0;  // the total number of queries in `arrived_` and `rounds_`
};

}  // namespace syncline::core
