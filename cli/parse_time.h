#pragma once
#include "protocol/control/text.h"

namespace syncline {

// Parses RFC 3339 ("2026-05-04T10:42:00+02:00"), a time of today ("10:42") or "10m ago". Seconds
// are optional, and a time without a zone is local. Returns nullopt for anything else. Not
// thread-safe.
std::optional<WallTime> parse_time(std::string_view text, WallTime now);

}  // namespace syncline
