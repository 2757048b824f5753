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

// A day is not always 24 hours, so this counts by the calendar. Without an offset, the zone is the
// local one.
static std::string date_in_zone(WallTime now, std::optional<std::int64_t> offset_ms,
                                int days_back) {
  const auto seconds =
      static_cast<std::time_t>((static_cast<std::int64_t>(now.ms) + offset_ms.value_or(0)) / 1000);
  std::tm day = offset_ms ? *std::gmtime(&seconds) : *std::localtime(&seconds);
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

// Reads "+01", "+0100" or "-03:30" as ms east of UTC. Refuses offsets that no zone has.
static std::optional<std::int64_t> zone_offset_ms(std::string_view zone) {
  constexpr std::int64_t kQuarterMs = 15 * 60'000, kHourMs = 4 * kQuarterMs;
  std::string clock(zone.substr(1));
  if (clock.size() == 2) clock += "00";
  if (clock.size() == 4 && clock.find(':') == std::string::npos) clock.insert(2, ":");
  const auto ms = clock.size() <= 5 ? utc_ms(kEpochDate, clock) : std::nullopt;
  const bool is_east = zone[0] == '+';
  if (!ms || *ms % kQuarterMs != 0 || *ms > (is_east ? 14 : 12) * kHourMs) return std::nullopt;
  return is_east ? *ms : -*ms;
}

// Returns where the zone at the end of a lower-case text begins, or the text's size.
static std::size_t zone_position(std::string_view text) {
  for (const std::string_view name : {"z", "utc", "gmt"})
    if (text.ends_with(name)) return text.size() - name.size();
  return std::min(text.find_first_of("+-", text.find(':')), text.size());
}

// "10:00-11:00" could be a time in Samoa. It counts as one only with seconds, in the form of
// ISO 8601, which is how programs write it, or if it has a date and would run backwards.
bool is_period(std::string_view text) {
  const std::size_t colon = text.find(':'), dash = text.find('-', colon);
  if (dash == std::string_view::npos) return false;
  const std::string_view start = text.substr(0, dash), end = text.substr(dash + 1);
  if (end.size() == 4 && end.find(':') == std::string_view::npos) return false;  // "-0500"
  const std::size_t date_size = kEpochDate.size();
  const bool has_date = colon > date_size && text[4] == '-';
  const bool is_iso = has_date && (text[date_size] == 'T' || text[date_size] == 't');
  if (has_date && end.size() == 5 && end < text.substr(colon - 2, 5)) return false;
  const bool has_seconds = start.rfind(':') != colon;
  return !(is_iso || has_seconds) || std::ranges::count(end, ':') > 1;
}

// Without a `clock`, it is the whole day that was typed.
static std::optional<WallTime> time_on(std::string_view date, std::optional<std::string_view> clock,
                                       std::optional<std::int64_t> offset_ms, TimeUse use) {
  auto ms = utc_ms(date, clock.value_or("00:00"));
  if (!ms) return std::nullopt;
  if (use == TimeUse::end_of_period && !clock.value_or("").contains('.'))
    *ms += (!clock                                 ? std::int64_t{kMsPerDay}
            : std::ranges::count(*clock, ':') == 1 ? 60'000
                                                   : 1'000) -
           1;
  ms = offset_ms ? *ms - *offset_ms : as_local_time(*ms);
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

std::optional<WallTime> parse_time(std::string_view typed, WallTime now, TimeUse use) {
  if (const auto ms = age_ms(typed); ms && (use == TimeUse::moment || typed != "yesterday"))
    return *ms < now.ms ? std::optional(WallTime{now.ms - *ms}) : std::nullopt;
  if (is_period(typed)) return std::nullopt;
  std::string text = ascii_lower(std::string(typed));
  std::optional<std::int64_t> offset;
  if (const std::size_t zone = zone_position(text); zone < text.size()) {
    const bool is_number = text[zone] == '+' || text[zone] == '-';
    offset = is_number ? zone_offset_ms(text.substr(zone)) : std::optional<std::int64_t>(0);
    if (!offset) return std::nullopt;
    text.resize(zone);
    if (text.ends_with(' ')) text.pop_back();
  }
  for (const auto& [word, days_back] : {std::pair("today", 0), std::pair("yesterday", 1)})
    if (typed.starts_with(word))
      text.replace(0, std::string_view(word).size(), date_in_zone(now, offset, days_back));
  const std::size_t date_size = kEpochDate.size();
  if (text.size() == date_size && text[4] == '-') return time_on(text, std::nullopt, offset, use);
  if (text.find_first_of("t ") == date_size)
    return time_on(text.substr(0, date_size), std::string_view(text).substr(date_size + 1), offset,
                   use);
  return time_on(date_in_zone(now, offset, 0), text, offset, use);
}

std::optional<WallTime> parse_time(std::string_view text, TimeUse use) {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  return parse_time(text, {static_cast<std::uint64_t>(now / std::chrono::milliseconds(1))}, use);
}

}  // namespace syncline
