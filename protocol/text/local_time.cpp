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

// True if only punctuation comes before the next space, or before the end of the text.
bool is_end_of_word(std::string_view rest) {
  const std::size_t next = rest.find_first_not_of(".,;:`)");
  return next == std::string_view::npos || rest[next] == ' ';
}

bool ends_with_option(std::string_view text) {
  if (text.ends_with(' ')) text.remove_suffix(1);
  return text.substr(text.find_last_of(" `") + 1).starts_with("--");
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

std::string with_local_times(std::string text, std::string (*format)(WallTime)) {
  const std::size_t size = iso8601({}).size();
  for (std::size_t at = 0; at + size <= text.size(); ++at) {
    const std::string_view all = text, before = all.substr(0, at);
    // Only a word of its own is a time. A file may have one in its name.
    if ((at > 0 && !before.ends_with(' ')) || !is_end_of_word(all.substr(at + size))) continue;
    if (const auto time = parse_iso8601(all.substr(at, size)))
      text.replace(at, size, ends_with_option(before) ? exact_local_time(*time) : format(*time));
  }
  return text;
}

}  // namespace syncline
