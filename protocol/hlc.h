#pragma once
#include <algorithm>
#include <compare>
#include <cstdint>

namespace syncline {

// A hybrid logical clock value (Kulkarni et al., "Logical Physical Clocks", OPODIS 2014): 6 bits of
// epoch, 42 bits of milliseconds since 1970 and a 16-bit counter, ordered as one integer.
//
// The epoch is our addition. A plain HLC never goes back, so one wrong clock would date all later
// writes in the future. A new epoch lets the time start again at the present, and keeps the order.
struct Hlc {
  static constexpr std::uint8_t kMaxEpoch = 63;
  static constexpr std::uint64_t kMaxMs = (std::uint64_t{1} << 42) - 1;  // in the year 2109

  std::uint64_t value = 0;

  auto operator<=>(const Hlc&) const = default;
  std::uint8_t epoch() const { return static_cast<std::uint8_t>(value >> 58); }
  std::uint64_t ms() const { return (value >> 16) & kMaxMs; }
  static Hlc at_ms(std::uint64_t ms, std::uint8_t epoch = 0) {
    return {std::uint64_t{epoch} << 58 | std::min(ms, kMaxMs) << 16};
  }
  // Returns the least greater value. A full counter carries into the milliseconds.
  Hlc next() const { return {value + 1}; }
};

// The clock of one node. Not thread-safe.
class HlcClock {
 public:
  explicit HlcClock(Hlc start = {}) : last_(start) {}

  void observe(Hlc seen) { last_ = std::max(last_, seen); }
  // Returns a time for a new version: above every time observed or issued, and at least
  // `physical_ms`.
  Hlc tick(std::uint64_t physical_ms) {
    return last_ = std::max(last_.next(), Hlc::at_ms(physical_ms, last_.epoch()));
  }
  Hlc last() const { return last_; }

 private:
  Hlc last_;
};

}  // namespace syncline
