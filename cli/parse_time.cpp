#include "cli/parse_time.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <ctime>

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

static std::string local_date(WallTime now) {
  const auto seconds = static_cast<std::time_t>(now.ms / 1000);
  const std::tm today = *std::localtime(&seconds);
  return fmt::format("{:04}-{:02}-{:02}", today.tm_year + 1900, today.tm_mon + 1, today.tm_mday);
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

std::optional<std::uint64_t> parse_duration_ms(std::string_view text) {
  std::uint64_t value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (error != std::errc{} || value > 1'000'000'000) return std::nullopt;
  const std::string_view unit = text.substr(static_cast<std::size_t>(end - text.data()));
  if (unit == "ms") return value;
  if (unit.empty() || unit == "s") return value * 1000;
  if (unit == "m") return value * 60'000;
  if (unit == "h") return value * 3'600'000;
  if (unit == "d") return value * 86'400'000;
  return std::nullopt;
}

std::optional<WallTime> parse_time(std::string_view text, WallTime now) {
  constexpr std::string_view ago = " ago", epoch = "1970-01-01";
  if (text.ends_with(ago)) {
    const auto ms = parse_duration_ms(text.substr(0, text.size() - ago.size()));
    return ms && *ms < now.ms ? std::optional(WallTime{now.ms - *ms}) : std::nullopt;
  }
  std::string date = local_date(now);
  if (text.find_first_of("Tt ") == epoch.size()) {
    date = text.substr(0, epoch.size());
    text.remove_prefix(epoch.size() + 1);
  }
  const std::string_view zone = text.substr(std::min(text.find_first_of("Zz+-"), text.size()));
  auto ms = utc_ms(date, text.substr(0, text.size() - zone.size()));
  if (!ms) return std::nullopt;
  if (zone.empty()) {
    ms = as_local_time(*ms);
  } else if (zone != "Z" && zone != "z") {
    const auto offset = utc_ms(epoch, zone.substr(1));
    if (!offset || (zone[0] != '+' && zone[0] != '-')) return std::nullopt;
    *ms += zone[0] == '+' ? -*offset : *offset;
  }
  return *ms > 0 ? std::optional(WallTime{static_cast<std::uint64_t>(*ms)}) : std::nullopt;
}

}  // namespace syncline
