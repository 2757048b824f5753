#pragma once
#include "protocol/text/duration.h"
#include "protocol/text/text.h"

namespace syncline {

inline constexpr const char* kTimeForms =
    "10:42, yesterday, \"5 minutes ago\", 30d or \"2026-05-04 10:42\"";

// What a time is typed for. A period includes the whole day, minute or second that names its start
// or its end. "yesterday" is a day there, too.
enum class TimeUse : std::uint8_t { moment, start_of_period, end_of_period };

// Parses a moment as people type it. Returns nullopt for anything else. Not thread-safe.
// - "now", or a duration with a unit, with or without "ago": "30d", "5 minutes ago".
// - "yesterday" is 24 hours ago, as for date(1) and git.
// - A day, a time of day, or both: "2026-05-04", "today", "10:42", "yesterday 10:42", RFC 3339. A
//   day alone means its start. Seconds are optional, and a time without a zone is local.
// - A zone is "Z", "UTC", "GMT", "+0100" or "+01:00". "10:42 UTC" is on today's date in that zone.
std::optional<WallTime> parse_time(std::string_view text, WallTime now,
                                   TimeUse use = TimeUse::moment);
// The same, for the system's clock.
std::optional<WallTime> parse_time(std::string_view text, TimeUse use = TimeUse::moment);

// True for two times with a dash between them, such as "10:20-10:25", which parse_time() refuses.
bool is_period(std::string_view text);

}  // namespace syncline
