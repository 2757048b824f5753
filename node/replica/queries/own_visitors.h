#pragma once
#include <map>
#include <optional>
#include <vector>

#include "node/replica/queries/positions.h"

namespace syncline::core {

// Tells the peers whether this server takes visitors, and hands the visitors over when it drains or
// stops. Readiness would be the wrong sign: a balancer falls back to servers that are not ready.
class OwnVisitors {
 public:
  OwnVisitors(Env& env, Gossip& gossip, RecentClients& clients, OtherVisitors& others,
              Positions& positions);

  // Call before each barrier sends anything.
  void on_visit(Visit::Kind kind);
  // Call for each version that becomes live.
  void on_version(const Record& record);
  // See Replica::prepare_stop(), Replica::repeat_hand_over() and Replica::awaited_for_stop().
  void prepare_stop(bool has_balancer);
  void flush();
  std::vector<NodeId> awaited() const;

  void on_greeted(const Peer& peer);
  void on_link_down(const NodeId& peer) { withdrawals_.erase(peer); }
  // `is_drained`: the node has told the balancer so.
  void tick(bool is_drained);
  std::uint64_t next_tick_ms() const;

 private:
  enum class Phase : std::uint8_t {
    open,       // visitors may come
    flushing,   // their last files are being read
    withdrawn,  // the peers have been asked for Settled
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
  std::uint64_t uploads_end_ms_ = kNever;  // kNever once a flush has begun after that time
  // For a stop behind a balancer, on a server whose requests no barrier reports:
  bool has_unseen_visitors_ = false;
  std::optional<std::uint64_t> chunk_written_ms_;  // the last local write that may be a chunk
  Request flush_;
  Dot position_;                           // in Phase::withdrawn
  std::map<NodeId, Request> withdrawals_;  // closed once the peer has confirmed
};

}  // namespace syncline::core
