#include "node/daemon/monitoring/path_purpose.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <ranges>
#include <string>

namespace syncline {

static PathPurpose purpose_of_word(std::string_view word, bool names_directory) {
  static constexpr auto kOutput = std::to_array<std::string_view>(
      {"backup", "backups", "bak", "dump", "dumps", "log", "logs", "sql", "updraft"});
  static constexpr auto kCacheDirectories = std::to_array<std::string_view>(
      {"cached", "caches", "styles", "thumb", "thumbnails", "thumbs", "twig"});
  if (std::ranges::contains(kOutput, word)) return PathPurpose::server_output;
  const bool is_cache = word.ends_with("cache") ||
                        (names_directory && std::ranges::contains(kCacheDirectories, word));
  return is_cache ? PathPurpose::cache : PathPurpose::unknown;
}

PathPurpose purpose_of_path(std::string_view path, bool is_directory) {
  const auto simplify = [](unsigned char c) {
    return std::isalpha(c) ? static_cast<char>(std::tolower(c)) : ' ';
  };
  const auto words = path | std::views::transform(simplify) | std::ranges::to<std::string>();
  const char* file_name = words.data() + (is_directory ? path.size() : path.rfind('/') + 1);
  PathPurpose purpose = PathPurpose::unknown;
  for (const auto word : std::views::split(words, ' ')) {
    const PathPurpose own = purpose_of_word(std::string_view(word), word.data() < file_name);
    if (own != PathPurpose::unknown) purpose = own;
  }
  return purpose;
}

}  // namespace syncline
