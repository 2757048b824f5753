#include "protocol/text/local_time.h"

#include <fmt/format.h>

#include <cstdlib>
#include <ctime>

namespace syncline {
namespace {

// Returns what the local clocks show at `time`, or "" if the system cannot tell.
std::string local_clock_text(WallTime time, char separator) {
  const auto seconds = static_cast<std::time_t>(time.ms / 1000);
  const std::tm* local = std::localtime(&seconds);
  if (!local) return "";
  return fmt::format("{:04}-{:02}-{:02}{}{:02}:{:02}:{:02}", local->tm_year + 1900,
                     local->tm_mon + 1, local->tm_mday, separator, local->tm_hour, local->tm_min,
                     local->tm_sec);
}

}  // namespace

std::string local_time(WallTime time) {
  const std::string text = local_clock_text(time, ' ');
  return text.empty() ? iso8601(time) : text;
}

std::string exact_local_time(WallTime time) {
  const std::string text = fmt::format("{}.{:03}", local_clock_text(time, 'T'), time.ms % 1000);
  // Windows has no tm_gmtoff, so the offset comes from reading the local clock as if it were UTC.
  const WallTime shown = parse_iso8601(text + 'Z').value_or(time);
  const std::int64_t seconds = static_cast<std::int64_t>(shown.ms - time.ms) / 1000;
  if (seconds == 0 || seconds % 60 != 0) return iso8601(time);  // RFC 3339 has only whole minutes
  const std::int64_t minutes = std::abs(seconds) / 60;
  return fmt::format("{}{}{:02}:{:02}", text, seconds < 0 ? '-' : '+', minutes / 60, minutes % 60);
}

}  // namespace syncline
