#pragma once
#include <atomic>
#include <cstdint>

#include "node/loop/clock.h"

namespace syncline {

// Counts the bytes that one round of scans (see ScanRound) has hashed, for `syncline status`. The
// workers share it, so that it also advances within a large file. Thread-safe.
struct ScanMeter {
  explicit ScanMeter(Clock::time_point now) : began(now) {}

  const Clock::time_point began;
  std::atomic<std::uint64_t> ended_bytes{0};    // of the reads that have ended
  std::atomic<std::uint64_t> running_bytes{0};  // of those that are still running
};

}  // namespace syncline
