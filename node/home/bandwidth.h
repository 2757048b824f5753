#pragma once
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/error.h"

namespace syncline {

// Parses a rate such as "20 MiB/s", "1.5 MB/s" or "100 Mbit/s" into bytes per second. "unlimited"
// is 0. Fails with Error::invalid.
Result<std::uint64_t> parse_rate(std::string_view text);

// A part of the day with its own rate, such as "08:00-18:00 5 MiB/s". It may span midnight.
struct RatePeriod {
  std::uint32_t from_minute = 0, to_minute = 0;  // since local midnight; the end is excluded
  std::uint64_t rate = 0;                        // bytes per second; 0 for unlimited
  bool operator==(const RatePeriod&) const = default;
};
Result<RatePeriod> parse_rate_period(std::string_view text);

// The limit on what a node sends over all links together.
struct Bandwidth {
  std::string upload = "unlimited";   // text for parse_rate()
  std::vector<std::string> schedule;  // texts for parse_rate_period(); the first match counts
  bool operator==(const Bandwidth&) const = default;
  // Returns the limit at this minute in bytes per second, or 0 for unlimited.
  std::uint64_t rate_at(std::uint32_t minute_of_day) const;
};

}  // namespace syncline
