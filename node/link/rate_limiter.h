#pragma once
#include <cstddef>
#include <cstdint>

#include "node/link/transport.h"

namespace syncline {

// A token bucket for the uploads of all links together. It holds 100 ms of traffic, and may be
// overdrawn by one chunk.
class RateLimiter {
 public:
  // Sets the rate; 0 means no limit.
  void set(std::uint64_t bytes_per_second, Clock::time_point now);
  bool limited() const { return rate_ > 0; }
  // Returns the earliest time for the next chunk, which may be in the past.
  Clock::time_point free_at(Clock::time_point now) const;
  void count_sent(std::size_t bytes, Clock::time_point now);

 private:
  double level(Clock::time_point now) const;
  double burst() const;

  std::uint64_t rate_ = 0;
  double level_ = 0;  // in bytes; negative when overdrawn
  Clock::time_point at_{};
};

}  // namespace syncline
