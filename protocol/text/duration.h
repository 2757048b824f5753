#pragma once
#include <cstdint>
#include <optional>
#include <string_view>

namespace syncline {

inline constexpr std::uint64_t kMsPerSecond = 1000, kMsPerDay = 86'400'000;

// Parses a duration as people type it, and returns milliseconds: "500ms", "30d", "1h30m", "1.5h",
// "5 minutes", "an hour". The largest unit is the week, because months differ. A bare number is
// seconds. Returns nullopt if the text is malformed, or means more than a thousand years.
std::optional<std::uint64_t> parse_duration_ms(std::string_view text);

}  // namespace syncline
