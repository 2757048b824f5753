#pragma once
#include <cstdint>
#include <optional>

#include "node/link/enet_link.h"

namespace syncline {

// How many bytes may be under way on one link. ENet has no congestion control of its own: with its
// window wide open a 100 Mbit/s bottleneck carries 1.7 Mbit/s. This one starts small, doubles until
// datagrams are lost or queue up, then stays near what the path was seen to deliver in one round
// trip, probing for more. A noisy line alone does not shrink it. On a long path it ends where a
// queue begins, since what no queue holds is lost.
class LinkWindow {
 public:
  std::size_t bytes() const { return window_; }
  // Of them, for bulk data. On a short path all of them are a queue that the peer is working off:
  // less of it where small things were sent of late, since the next one will wait behind it.
  std::size_t bulk_bytes(Clock::time_point now) const;
  void count_small(Clock::time_point now);
  // Before anything is handed over. `limited`: more is waiting than the window lets out.
  void update(const EnetLink::Path& path, bool limited, Clock::time_point now);

  // On a long path a window is not sent in one burst, which no queue on the way would hold, but
  // spread over the round trip: bulk data waits until this time.
  Clock::time_point paced_until() const { return paced_until_; }
  void count_sent(std::size_t bytes, Clock::time_point now);

 private:
  bool is_far() const;
  std::uint32_t unqueued_ms() const;
  bool is_queued(std::uint32_t least_ms) const;
  void look_for_queue(std::uint32_t least_ms, Clock::time_point now);
  void measure_lowest(std::uint32_t least_ms, Clock::time_point now);
  void end_round(const EnetLink::Path& path, Clock::time_point now);
  void settle(std::uint64_t bytes, std::size_t keep_percent);
  std::uint64_t bdp() const { return rate_ * lowest_rtt_ms_ / 1000; }

  std::size_t window_ = 128 * 1024;
  bool starting_ = true;  // doubling
  bool limited_ = false;  // at some time in this round
  Clock::time_point round_begin_{}, lowest_at_{}, paced_until_{}, shared_until_{};
  std::optional<Clock::time_point> queued_since_;
  EnetLink::Path at_begin_;
  std::uint64_t last_acked_ = 0;
  std::uint32_t lowest_rtt_ms_ = 0, rtt_ms_ = 0;
  std::uint32_t least_ms_ = 0;  // round trip of this round
  unsigned queued_rounds_ = 0;  // one after the other
  unsigned silent_rounds_ = 0;  // the same; nothing of them has arrived
  std::uint64_t rate_ = 0;      // bytes a second, the best of late
};

}  // namespace syncline
