#include "node/server/path_search.h"

#include <algorithm>

#include "protocol/text/ascii.h"

namespace syncline {

static std::string_view first_utf8_character(std::string_view text) {
  std::size_t size = 1;
  while (size < text.size() && (text[size] & 0xc0) == 0x80) ++size;
  return text.substr(0, size);
}

PathSearch::PathSearch(const SearchTerms& terms) {
  for (const std::string& fold : terms.folds) {
    const std::string_view character = first_utf8_character(fold);
    folds_.emplace(character, fold.substr(character.size()));
  }
  for (const std::string& typed : terms.readings) {
    const std::string& reading = readings_.emplace_back(folded(typed));
    if (reading.find_first_of("*?[") != std::string::npos)
      patterns_.push_back(IgnoreRules::parse("- " + reading));
  }
}

std::string PathSearch::folded(std::string_view text) const {
  std::string result;
  while (!text.empty()) {
    const std::string_view character = first_utf8_character(text);
    const auto fold = character.size() > 1 ? folds_.find(character) : folds_.end();
    result += fold == folds_.end() ? character : std::string_view(fold->second);
    text.remove_prefix(character.size());
  }
  return ascii_lower(result);
}

bool PathSearch::matches(const std::string& folder, const std::string& path,
                         bool is_directory) const {
  if (readings_.empty()) return true;
  const std::string inside = folded(path), whole = folded(folder) + '/' + inside;
  const std::string searched = '/' + whole + (is_directory ? "/" : "");
  const auto has_reading = [&](const std::string& reading) {
    // A site may serve the folder under any prefix, which need not have the folder's name.
    const bool is_url = reading.starts_with('/') || reading.contains("://");
    return searched.contains(reading) || reading.ends_with('/' + (is_url ? inside : whole));
  };
  const auto has_pattern = [&](const IgnoreRules& pattern) {
    return pattern.ignores(inside, is_directory) || pattern.ignores(whole, is_directory);
  };
  return std::ranges::any_of(readings_, has_reading) || std::ranges::any_of(patterns_, has_pattern);
}

}  // namespace syncline
