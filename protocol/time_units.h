#pragma once
#include <chrono>
#include <cstdint>

namespace syncline {

// Messages, the index and the core's clock count milliseconds. `duration` must not be negative.
constexpr std::uint64_t to_ms(std::chrono::milliseconds duration) {
  return static_cast<std::uint64_t>(duration.count());
}

// The times of files count nanoseconds.
constexpr std::int64_t to_ns(std::chrono::nanoseconds duration) { return duration.count(); }

}  // namespace syncline
