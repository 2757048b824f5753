#include "cli/parse_time.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <chrono>
#include <ctime>
#include "protocol/text/ascii.h"

namespace syncline {

// Returns the moment at which local clocks show what UTC clocks show at `ms`.
static std::int64_t as_local_time(std::int64_t ms) {
  const std::time_t seconds = ms / 1000;
  const std::tm* utc = std::gmtime(&seconds);
  if (!utc) return 0;
  std::tm fields = *utc;
  fields.tm_isdst = -1;
  return std::int64_t{std::mktime(&fields)} * 1000 + ms % 1000;
}

// A day is not always 24 hours, so this counts by the calendar.
static std::string local_date(WallTime now, int days_back) {
  const auto seconds = static_cast<std::time_t>(now.ms / 1000);
  std::tm day = *std::localtime(&seconds);
  day.tm_mday -= days_back;
  day.tm_hour = 12;
  std::mktime(&day);
  return fmt::format("{:04}-{:02}-{:02}", day.tm_year + 1900, day.tm_mon + 1, day.tm_mday);
}

// Reads "H:MM", "HH:MM:SS" or "HH:MM:SS.FRACTION" on a date, as UTC.
static std::optional<std::int64_t> utc_ms(std::string_view date, std::string_view text) {
  constexpr std::string_view midnight = "00:00:00.000";
  std::string clock = (text.find(':') == 1 ? "0" : "") + std::string(text);
  if ((clock.size() != 5 && clock.size() != 8 && clock.size() < 10) ||
      clock.find_first_not_of("0123456789", midnight.size()) != std::string::npos)
    return std::nullopt;
  clock.resize(std::min(clock.size(), midnight.size()));
  const auto time =
      parse_iso8601(fmt::format("{}T{}{}Z", date, clock, midnight.substr(clock.size())));
  return time ? std::optional(static_cast<std::int64_t>(time->ms)) : std::nullopt;
}

constexpr std::string_view kEpochDate = "1970-01-01";

// Reads a time of day, perhaps with a zone.
static std::optional<WallTime> time_on(std::string_view date, std::string_view text) {
  const std::string_view zone = text.substr(std::min(text.find_first_of("z+-"), text.size()));
  auto ms = utc_ms(date, text.substr(0, text.size() - zone.size()));
  if (!ms) return std::nullopt;
  if (zone.empty()) {
    ms = as_local_time(*ms);
  } else if (zone != "z") {
    const auto offset = utc_ms(kEpochDate, zone.substr(1));
    if (!offset || zone[0] == 'z') return std::nullopt;
    *ms += zone[0] == '+' ? -*offset : *offset;
  }
  return *ms > 0 ? std::optional(WallTime{static_cast<std::uint64_t>(*ms)}) : std::nullopt;
}

// A bare number is refused: "10" could as well be ten o'clock.
static std::optional<std::uint64_t> age_ms(std::string_view text) {
  constexpr std::string_view kAgo = " ago";
  if (text == "now") return 0;
  if (text == "yesterday") return kMsPerDay;
  if (text.ends_with(kAgo)) return parse_duration_ms(text.substr(0, text.size() - kAgo.size()));
  if (text.find_first_not_of("0123456789.") == std::string_view::npos) return std::nullopt;
  return parse_duration_ms(text);
}

std::optional<WallTime> parse_time(std::string_view typed, WallTime now) {
  if (const auto ms = age_ms(typed))
    return *ms < now.ms ? std::optional(WallTime{now.ms - *ms}) : std::nullopt;
  std::string text = ascii_lower(std::string(typed));
  for (const auto& [word, days_back] : {std::pair("today", 0), std::pair("yesterday", 1)})
    if (typed.starts_with(word))
      text.replace(0, std::string_view(word).size(), local_date(now, days_back));
  const std::size_t date_size = kEpochDate.size();
  if (text.size() == date_size && text[4] == '-') return time_on(text, "00:00");
  if (text.find_first_of("t ") == date_size)
    return time_on(text.substr(0, date_size), text.substr(date_size + 1));
  return time_on(local_date(now, 0), text);
}

std::optional<WallTime> parse_time(std::string_view text) {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  return parse_time(text, {static_cast<std::uint64_t>(now / std::chrono::milliseconds(1))});
}

}  // namespace syncline
