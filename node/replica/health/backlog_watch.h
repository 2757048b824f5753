#pragma once
#include <deque>
#include <map>

#include "node/replica/health/health.h"

namespace syncline::core {

// Remembers the size of a backlog, in any unit, during the last minute.
class BacklogTrend {
 public:
  void add(std::uint64_t now_ms, std::uint64_t size);
  // True if the backlog has halved within the last minute, so that it should be gone in another.
  bool is_shrinking() const;

 private:
  // The smallest size in each of the last intervals, oldest first. Uploads that come and go within
  // an interval do not show, and so cannot hide an old change that does not move.
  std::deque<std::uint64_t> minima_;
  std::uint64_t interval_end_ms_ = 0;
};

// Reports a backlog that is older than a minute and is not shrinking. Readiness does not show such
// a backlog if all servers lag alike, because none of them can leave its users to the others.
//
// Both ends of a connection watch. A connection that carries no data may not even tell the receiver
// that it is behind, whereas the writer always knows that its changes are not confirmed.
//
// A server that is not ready is not reported. It says so itself, and filling a new server may well
// take hours.
class BacklogWatch {
 public:
  BacklogWatch(const Env& env, const Ledger& ledger, const Peers& peers, const Trees& trees,
               const Health& health)
      : env_(env), ledger_(ledger), peers_(peers), trees_(trees), health_(health) {}

  void tick();  // call after Health::tick()
  void append_to(std::vector<ProblemView>& views) const;

 private:
  // The part of this node's log that one peer has not confirmed.
  struct Unconfirmed {
    std::uint64_t seq = 0, since_ms = 0;  // the end of the log at that time
    std::uint64_t seen_ms = 0;            // when the peer was last connected and ready
    BacklogTrend trend{};
  };
  std::uint64_t incoming_changes() const;
  std::uint64_t incoming_bytes() const;
  std::uint64_t confirmed_seq(const Peer& peer) const;

  const Env& env_;
  const Ledger& ledger_;
  const Peers& peers_;
  const Trees& trees_;
  const Health& health_;
  std::uint64_t due_ms_ = 0;
  BacklogTrend incoming_;
  // By member. An entry outlasts its connection, which may keep breaking without carrying anything.
  std::map<NodeId, Unconfirmed> outgoing_;
};

}  // namespace syncline::core
