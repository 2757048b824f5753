#pragma once
#include <map>
#include <optional>
#include <vector>

#include "node/replica/barrier/positions.h"

namespace syncline::core {

// Tells the peers whether this server takes visitors (users of the site), so that their barriers
// know whether to ask it. A *barrier* delays a web request until the files that its client wrote on
// other servers have arrived. The peers cannot infer from the health check whether a server has
// visitors, because a load balancer falls back to servers that are not ready.
//
// When the server *drains* (is taken out of service) or stops, this class *hands over* the
// visitors: it waits for their last requests, *flushes* (publishes their files as versions), and
// sends a Withdrawal, which each peer confirms once it has those files. OtherVisitors is the
// receiving side.
class OwnVisitors {
 public:
  OwnVisitors(Env& env, Gossip& gossip, RecentClients& clients, OtherVisitors& others,
              Positions& positions);

  // Call this for each request before its barrier sends a query, so that the peers first learn that
  // this server takes visitors.
  void on_visit(Visit::Kind kind);
  // Call for each version that becomes the current one of its path.
  void on_version(const Record& record);
  // Begins the handover for a shutdown. `has_balancer` says that a load balancer is sending users
  // here.
  void prepare_stop(bool has_balancer);
  // Publishes the finished files, and then sends a new Withdrawal to every peer.
  void flush();
  // Returns the peers whose confirmation a shutdown still has to wait for.
  std::vector<NodeId> awaited() const;

  void on_greeted(const Peer& peer);
  void on_link_down(const NodeId& peer) { withdrawals_.erase(peer); }
  // `is_drained` is true if the node's health check reports that it is out of service.
  void tick(bool is_drained);
  std::uint64_t next_tick_ms() const;

 private:
  enum class Phase : std::uint8_t {
    open,       // visitors may come
    flushing,   // their last files are being read
    withdrawn,  // the Withdrawal has been sent to the peers
  };

  void announce(bool takes_visitors);
  void stay_for_next_chunk();

  Env& env_;
  Gossip& gossip_;
  OtherVisitors& others_;
  Positions& positions_;
  Phase phase_ = Phase::open;
  std::optional<std::uint64_t> unready_since_ms_, stopping_since_ms_;
  std::uint64_t visited_ms_ = 0;
  // When the latest upload is assumed to be complete. It is kNever if there was no upload, or if a
  // flush has begun after that time.
  std::uint64_t uploads_end_ms_ = kNever;
  // True if the node is stopping behind a load balancer, but cannot see the requests, because its
  // web server does not use barriers.
  bool has_unseen_visitors_ = false;
  // When a file was last written here that is large enough to be a chunk of an upload.
  std::optional<std::uint64_t> chunk_written_ms_;
  Request flush_;
  Dot position_;  // the log position that the Withdrawal names; valid in Phase::withdrawn
  std::map<NodeId, Request> withdrawals_;  // each is open until that peer has confirmed
};

}  // namespace syncline::core
