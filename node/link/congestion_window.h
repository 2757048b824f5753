#pragma once
#include <cstdint>
#include <optional>

#include "node/link/enet_link.h"

namespace syncline {

// Limits the bytes in flight on one link. ENet has no congestion control: without this, a 100
// Mbit/s bottleneck carried 1.7 Mbit/s. The window doubles until there is loss or queueing delay
// (slow start), then stays near the bandwidth-delay product. Light random loss does not shrink it.
class CongestionWindow {
 public:
  std::size_t bytes() const { return window_; }
  // Returns how many bytes the path delivers in `time`, at its best recent rate.
  std::size_t bytes_in(std::chrono::milliseconds time) const {
    return rate_ * static_cast<std::uint64_t>(time.count()) / 1000;
  }
  // Returns the bulk lane's share. On a short path it shrinks for a second after count_small(),
  // because small messages queue behind bulk data.
  std::size_t bulk_bytes(Clock::time_point now) const;
  void count_small(Clock::time_point now);
  // Call before sending. `limited` means that more data waits than the window allows.
  void update(const EnetLink::Path& path, bool limited, Clock::time_point now);

  // Returns when bulk data may be sent again. Long paths are paced, because a whole window in one
  // burst would overflow the routers' queues.
  Clock::time_point paced_until() const { return paced_until_; }
  void count_sent(std::size_t bytes, Clock::time_point now);

 private:
  bool is_far() const;
  std::uint32_t unqueued_ms() const;
  bool is_queued(std::uint32_t least_ms) const;
  void detect_queue(std::uint32_t least_ms, Clock::time_point now);
  void measure_lowest(std::uint32_t least_ms, Clock::time_point now);
  void end_round(const EnetLink::Path& path, Clock::time_point now);
  void settle(std::uint64_t bytes, std::size_t keep_percent);
  std::uint64_t bdp() const { return rate_ * lowest_rtt_ms_ / 1000; }

  std::size_t window_ = 128 * 1024;
  bool slow_start_ = true;  // in slow start
  bool limited_ = false;    // the window was full during this round
  Clock::time_point round_begin_{}, lowest_at_{}, paced_until_{}, shared_until_{};
  std::optional<Clock::time_point> queued_since_;
  EnetLink::Path at_begin_;
  std::uint64_t last_acked_ = 0;
  std::uint32_t lowest_rtt_ms_ = 0, rtt_ms_ = 0;
  std::uint32_t least_ms_ = 0;  // the shortest round trip in this round
  unsigned queued_rounds_ = 0;  // consecutive rounds with queueing delay
  unsigned silent_rounds_ = 0;  // consecutive rounds without an acknowledgement
  std::uint64_t rate_ = 0;      // the best recent delivery rate, in bytes a second
};

}  // namespace syncline
