#include "protocol/ignore.h"

#include <fmt/format.h>

#include <algorithm>

#include "protocol/limits.h"
#include "protocol/record.h"

namespace syncline {

bool is_own_name(std::string_view name) {
  return std::ranges::equal(name.substr(0, kOwnDirectory.size()), kOwnDirectory, {}, ascii_lower) &&
         name.find_first_not_of(". ", kOwnDirectory.size()) == name.npos;
}

bool is_own_path(std::string_view path) {
  for (std::size_t at = path.find('.'); at != path.npos; at = path.find('.', at + 1)) {
    if ((at == 0 || path[at - 1] == '/') && is_own_name(path.substr(at, path.find('/', at) - at)))
      return true;
  }
  return false;
}

IgnoreRules IgnoreRules::parse(std::string_view text) {
  IgnoreRules out;
  if (text.size() > limits::ignore_file_bytes) {
    text = text.substr(0, limits::ignore_file_bytes);
    text = text.substr(0, text.rfind('\n') + 1);
    out.problems_.push_back(
        {0, fmt::format("longer than {} bytes: the rest is left out", limits::ignore_file_bytes)});
  }
  out.text_ = text;
  constexpr std::string_view kByteOrderMark = "\xef\xbb\xbf";  // Windows programs write one
  if (text.starts_with(kByteOrderMark)) text.remove_prefix(kByteOrderMark.size());
  std::size_t number = 0;
  while (!text.empty()) {
    const std::size_t end = text.find('\n');
    std::string_view line = text.substr(0, end);
    text.remove_prefix(end == text.npos ? text.size() : end + 1);
    if (line.ends_with('\r')) line.remove_suffix(1);
    ++number;
    if (out.rules_.size() + out.problems_.size() >= limits::ignore_rules) {
      out.problems_.push_back(
          {number, fmt::format("line {} and all below are left out: more than {} rules", number,
                               limits::ignore_rules)});
      break;
    }
    if (!line.empty() && line.front() != '#' && line.front() != ';') out.take_line(number, line);
  }
  return out;
}

// Returns a pattern that matches only `path`.
static std::string anchored(std::string_view path) {
  std::string out = "/";
  // Without a wildcard, a backslash is literal.
  const bool has_wildcard = path.find_first_of("*?[") != path.npos;
  for (const char c : path) {
    if (has_wildcard && std::string_view("*?[\\").find(c) != path.npos) out += '\\';
    out += c;
  }
  return out;
}

IgnoreRules IgnoreRules::without(std::span<const std::string> paths) const {
  IgnoreRules out = *this;
  for (const std::string& path : paths) {
    auto pattern = IgnorePattern::parse(anchored(path));
    if (!pattern) continue;  // cannot happen for a valid path
    out.rules_.insert(out.rules_.begin(), {false, *std::move(pattern)});
    out.text_ += '\0' + path;
  }
  return out;
}

void IgnoreRules::take_line(std::size_t number, std::string_view line) {
  // Only a lone "!" clears the rules. "- !" names a file, as in rsync 3.5.
  if (line == "!") return rules_.clear();
  const bool include = line.starts_with("+ ");
  if (include || line.starts_with("- ")) line.remove_prefix(2);
  const auto wrong = [&](std::string_view why) {
    problems_.push_back({number, fmt::format("line {} is left out: the pattern {}", number, why)});
  };
  if (line.size() > limits::ignore_pattern_bytes)
    return wrong(fmt::format("is longer than {} bytes", limits::ignore_pattern_bytes));
  auto pattern = IgnorePattern::parse(line);
  if (!pattern) return wrong(pattern.error().message);
  rules_.push_back({include, std::move(*pattern)});
}

bool IgnoreRules::excludes(std::string_view path, bool is_directory) const {
  if (path.empty() || path == kRootPath || path == kIgnoreFile) return false;
  if (is_own_path(path)) return true;
  for (const Rule& rule : rules_)
    if (rule.pattern.matches(path, is_directory)) return !rule.include;
  return false;
}

bool IgnoreRules::ignores(std::string_view path, bool is_directory) const {
  if (is_own_path(path)) return true;
  if (path.empty() || path == kRootPath) return false;
  std::vector<bool> included;  // by the length of the prefix: an earlier rule has decided
  for (const Rule& rule : rules_) {
    for (const std::size_t length : rule.pattern.matching_prefixes(path, is_directory)) {
      included.resize(path.size() + 1);
      if (rule.include || path.substr(0, length) == kIgnoreFile) included[length] = true;
      if (!included[length]) return true;
    }
  }
  return false;
}

}  // namespace syncline
