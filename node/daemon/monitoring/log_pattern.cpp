#include "node/daemon/monitoring/log_pattern.h"

#include <algorithm>
#include <vector>

#include "node/daemon/folders/command_paths.h"

namespace syncline {

namespace {

constexpr std::string_view kDecimalDigits = "0123456789", kHexDigits = "0123456789abcdef";
constexpr std::string_view kDateCharacters = "0123456789-_./";
// No line of .synclineignore can contain a line break, so literal_pattern() writes '?' for it.
constexpr char kAnyCharacter = '\n';

// Returns the longest stretches of `text` that consist of these characters.
std::vector<std::string_view> stretches_of(std::string_view text, std::string_view characters) {
  std::vector<std::string_view> found;
  for (std::size_t at = text.find_first_of(characters); at != text.npos;) {
    found.push_back(text.substr(at, text.find_first_not_of(characters, at) - at));
    at = text.find_first_of(characters, at + found.back().size());
  }
  return found;
}

// True for "2026-05-04", "04.05.2026", "2026-05" and "20260504", also with a time of day.
bool has_date(std::string_view stretch) {
  const auto numbers = stretches_of(stretch, kDecimalDigits);
  return std::ranges::any_of(numbers, [&](std::string_view number) {
    if (number.size() < 4 || number.size() % 2 != 0 || !number.starts_with("20")) return false;
    if (number.size() == 4) return numbers.size() > 1;
    return number.substr(4, 2) >= "01" && number.substr(4, 2) <= "12";
  });
}

bool is_called_a_log(std::string_view path) {
  const auto words = stretches_of(path, "abcdefghijklmnopqrstuvwxyz");
  return std::ranges::count(words, "log") + std::ranges::count(words, "logs") > 0;
}

}  // namespace

std::string log_pattern(const std::string& path) {
  constexpr std::size_t kShortestHash = 32;
  // Uploads are sorted into directories by date, too, so those count only in the path of a log.
  const std::string_view dated =
      std::string_view(path).substr(is_called_a_log(path) ? 0 : path.rfind('/') + 1);
  std::string pattern = path;
  const auto generalize = [&](std::string_view part) {
    pattern.replace(static_cast<std::size_t>(part.data() - path.data()), part.size(), part.size(),
                    kAnyCharacter);
  };
  for (const std::string_view stretch : stretches_of(dated, kDateCharacters)) {
    if (has_date(stretch)) std::ranges::for_each(stretches_of(stretch, kDecimalDigits), generalize);
  }
  // WooCommerce, for one, adds a hash that changes with the date.
  for (const std::string_view stretch : stretches_of(dated, kHexDigits)) {
    if (pattern != path && stretch.size() >= kShortestHash) generalize(stretch);
  }
  return literal_pattern(pattern);
}

}  // namespace syncline
