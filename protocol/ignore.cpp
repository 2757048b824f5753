#include "protocol/ignore.h"

#include <fmt/format.h>

#include <algorithm>

#include "protocol/limits.h"
#include "protocol/record.h"
#include "protocol/text/ascii.h"

namespace syncline {

bool is_own_name(std::string_view name) {
  return std::ranges::equal(name.substr(0, kOwnDirectory.size()), kOwnDirectory, {},
                            [](char c) { return ascii_lower(c); }) &&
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
  out.file_bytes_ = text.size();
  constexpr std::string_view kByteOrderMark = "\xef\xbb\xbf";  // Windows programs write one
  if (text.starts_with(kByteOrderMark)) text.remove_prefix(kByteOrderMark.size());
  std::size_t number = 0;
  while (!text.empty()) {
    const std::size_t end = text.find('\n');
    std::string_view line = text.substr(0, end);
    text.remove_prefix(end == text.npos ? text.size() : end + 1);
    if (line.ends_with('\r')) line.remove_suffix(1);
    ++number;
    if (out.size() + out.problems_.size() >= limits::ignore_rules) {
      out.problems_.push_back(
          {number, fmt::format("line {} and all below are left out: more than {} rules", number,
                               limits::ignore_rules)});
      break;
    }
    if (line.empty() || line.front() == '#' || line.front() == ';') continue;
    if (!out.take_line(number, line)) break;
  }
  return out;
}

IgnoreRules IgnoreRules::without(std::span<const std::string> paths) const {
  IgnoreRules out = *this;
  for (const std::string& path : paths) {
    out.left_out_.insert(path);
    out.text_ += '\0' + path;
  }
  return out;
}

// Returns why a valid line will hardly do what its author meant, or "".
static std::string_view pitfall_of(std::string_view line) {
  if (line.starts_with('!'))
    return "\"!\" is part of the name here; to include a path, put \"+ PATTERN\" above the rule "
           "that excludes it";
  if (line.find_first_not_of(" \t") == line.npos) return "";
  if (line.ends_with(' ') || line.ends_with('\t') || line.starts_with(' ') ||
      line.starts_with('\t'))
    return "the space at its start or end is part of the name; remove it";
  if (line.find(" # ") != line.npos) return "a comment needs a line of its own";
  if (line.starts_with("+ ") || line.starts_with("- ")) line.remove_prefix(2);
  return line.starts_with("./") ? "write \"/\" for \"./\"" : "";
}

void IgnoreRules::warn_if_useless(std::size_t number, std::string_view line) {
  std::string_view why = pitfall_of(line);
  if (why.empty() && line.starts_with("+ ") && line.find_first_of("*?[") == line.npos) {
    std::string_view path = line.substr(2);
    if (path.starts_with('/')) path.remove_prefix(1);
    const bool is_directory = path.ends_with('/');
    if (is_directory) path.remove_suffix(1);
    if (!path.empty() && ignores(path, is_directory))
      why = "a rule above excludes that path, and the first match decides";
  }
  if (!why.empty() && warnings_.size() < limits::ignore_rules)
    warnings_.push_back({number, fmt::format("line {} may have no effect: {}", number, why)});
}

// Returns false if there is no room for further rules.
bool IgnoreRules::take_line(std::size_t number, std::string_view line) {
  // Only a lone "!" clears the rules. "- !" names a file, as in rsync 3.5.
  if (line == "!") {
    patterns_ = {};
    includes_.clear();
    return true;
  }
  warn_if_useless(number, line);
  const bool include = line.starts_with("+ ");
  if (include || line.starts_with("- ")) line.remove_prefix(2);
  const auto wrong = [&](std::string_view why) {
    problems_.push_back({number, fmt::format("line {} is left out: the pattern {}", number, why)});
    return true;
  };
  if (line.size() > limits::ignore_pattern_bytes)
    return wrong(fmt::format("is longer than {} bytes", limits::ignore_pattern_bytes));
  const auto pattern = IgnorePattern::parse(line);
  if (!pattern) return wrong(pattern.error().message);
  if (patterns_.add(*pattern)) {
    includes_.push_back(include);
    return true;
  }
  problems_.push_back({number, fmt::format("line {} and all below are left out: the rules with "
                                           "wildcards have more than {} characters",
                                           number, limits::ignore_states)});
  return false;
}

// Reads the walk's next name, and decides the path up to there.
bool IgnoreRules::excludes_next(PatternSet::Walk& walk) const {
  const std::size_t rule = walk.next();
  if (walk.prefix() == kIgnoreFile) return false;
  return left_out_.contains(walk.prefix()) || (rule != PatternSet::kNone && !includes_[rule]);
}

bool IgnoreRules::excludes(std::string_view path, bool is_directory) const {
  if (is_own_path(path)) return true;
  if (empty() || path.empty() || path == kRootPath) return false;
  bool excluded = false;
  for (PatternSet::Walk walk(patterns_, path, is_directory); !walk.ended();)
    excluded = excludes_next(walk);
  return excluded;
}

bool IgnoreRules::ignores(std::string_view path, bool is_directory) const {
  if (is_own_path(path)) return true;
  if (empty() || path.empty() || path == kRootPath) return false;
  for (PatternSet::Walk walk(patterns_, path, is_directory); !walk.ended();)
    if (excludes_next(walk)) return true;
  return false;
}

}  // namespace syncline
