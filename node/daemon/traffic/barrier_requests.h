#pragma once
#include <unordered_map>

#include "node/daemon/drivers/member_driver.h"
#include "node/server/barrier_source.h"
#include "protocol/control/status.h"

namespace syncline {

// Holds the web servers' requests while the replica has their barriers, and counts the outcomes.
class BarrierRequests final : public BarrierSource {
 public:
  explicit BarrierRequests(ReplicaDriver& driver) : driver_(driver) {}

  void enter(const Visit& visit, BarrierAnswer answer) override;
  // Answers the request.
  void on(BarrierOver& effect);
  // True if a single dead member would hold up a request.
  bool is_waiting() const { return !waiting_.empty(); }

  const BarrierStatus& status() const { return status_; }
  // Returns a line for the problems of `status`, or "".
  std::string refusal_problem() const;

 private:
  struct Waiting {
    BarrierAnswer answer;
    Clock::time_point since;
  };
  void count(const BarrierResult& result);
  void log_failure(const char* what, const std::string& reason, Clock::time_point& logged_at);

  ReplicaDriver& driver_;
  std::unordered_map<std::uint64_t, Waiting> waiting_;  // about limits::barriers at most
  BarrierStatus status_;
  std::string last_refusal_;
  Clock::time_point refused_at_{}, refusal_logged_at_{}, stale_logged_at_{};
};

}  // namespace syncline
