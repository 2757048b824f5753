#pragma once
#include <cstdint>

#include "node/replica/api/events.h"

namespace syncline {

// Reads the monotonic clock and the wall clock at the same moment, give or take a second. Both
// functions return milliseconds.
//
// The replica takes a change in the difference of the two clocks for a step of the wall clock. A
// process that is frozen between the two reads would see such a step, so it reads them again.
template <class MonotonicClock, class WallClock>
Now read_clocks(const MonotonicClock& mono_ms, const WallClock& wall_ms) {
  constexpr std::uint64_t kMaxPauseMs = 1000;
  for (;;) {
    const Now now{mono_ms(), wall_ms()};
    if (mono_ms() - now.mono_ms <= kMaxPauseMs) return now;
  }
}

}  // namespace syncline
