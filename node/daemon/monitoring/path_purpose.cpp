#include "node/daemon/monitoring/path_purpose.h"

#include <algorithm>
#include <array>
#include <string>

#include "protocol/record.h"
#include "protocol/text/ascii.h"

namespace syncline {

// Only a name's last word says what it holds: "error-logs" are logs, and "log-cabins" are not.
static PathPurpose purpose_of_name(std::string_view name, bool is_directory) {
  static constexpr auto kOutput =
      std::to_array<std::string_view>({"bak", "dumps", "log", "logs", "sql", "updraft"});
  static constexpr auto kCaches =
      std::to_array<std::string_view>({"cache", "caches", "imagecache", "thumbnails", "thumbs"});
  constexpr std::string_view kLetters = "abcdefghijklmnopqrstuvwxyz";
  std::string_view word = name.substr(0, name.find_last_of(kLetters) + 1);
  word.remove_prefix(word.find_last_not_of(kLetters) + 1);
  if (std::ranges::contains(kOutput, word) || word.ends_with("backup") ||
      word.ends_with("backups") || name.starts_with("backwpup"))
    return PathPurpose::server_output;
  const bool is_cache = std::ranges::contains(kCaches, word) || (is_directory && name == "styles");
  return is_cache ? PathPurpose::cache : PathPurpose::unknown;
}

PathPurpose purpose_of_path(std::string_view path, bool is_directory) {
  const std::string lower = ascii_lower(std::string(path));
  for (std::string_view rest = lower; !rest.empty(); rest = parent_path(rest)) {
    const PathPurpose purpose = purpose_of_name(rest.substr(rest.rfind('/') + 1),
                                                is_directory || rest.size() < lower.size());
    if (purpose != PathPurpose::unknown) return purpose;
  }
  return PathPurpose::unknown;
}

}  // namespace syncline
