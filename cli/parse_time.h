#pragma once
#include "protocol/control/text.h"

namespace syncline {

// Parses "500ms", "5s", "10m", "1h" or "7d"; a bare number is seconds. Returns nullopt if the text
// is malformed or the number is above a billion.
std::optional<std::uint64_t> parse_duration_ms(std::string_view text);

// Parses RFC 3339 ("2026-05-04T10:42:00+02:00"), a time of today ("10:42") or "10m ago". Seconds
// are optional, and a time without a zone is local. Returns nullopt for anything else. Not
// thread-safe.
std::optional<WallTime> parse_time(std::string_view text, WallTime now);

}  // namespace syncline
