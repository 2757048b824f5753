#include "protocol/ignore.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <ranges>

#include "protocol/access_rule.h"
#include "protocol/ignore_mistake.h"
#include "protocol/limits.h"
#include "protocol/record.h"
#include "protocol/text/ascii.h"
#include "protocol/text/decode.h"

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

std::string_view take_ignore_line(std::string_view& text) {
  const std::string_view line = text.substr(0, text.find_first_of("\r\n"));
  text.remove_prefix(line.size());
  text.remove_prefix(text.starts_with("\r\n") ? 2 : std::min<std::size_t>(text.size(), 1));
  return line;
}

IgnoreRules IgnoreRules::parse(std::string_view bytes, std::string_view folder_path) {
  IgnoreRules out;
  // One byte of the excess stays, so that parsing text() after a restart reports it again.
  out.text_ = bytes.substr(0, limits::ignore_file_bytes + 1);
  std::string text = decode_text(bytes.substr(0, limits::ignore_file_bytes));
  if (bytes.size() > limits::ignore_file_bytes) {
    text.resize(text.find_last_of("\r\n") + 1);
    out.problems_.push_back(
        {0, fmt::format("longer than {} bytes: the rest is left out", limits::ignore_file_bytes)});
  } else if (bytes.starts_with("\xff\xfe") && bytes.ends_with('\n')) {
    // What `echo >>` has appended would pass for a Chinese name, or spoil the whole file. It has no
    // zero byte, while the line break or the ASCII letter before it ends with one.
    const std::size_t end = std::max<std::size_t>((bytes.find_last_of('\0') + 1) / 2 * 2, 2);
    text = decode_text(bytes.substr(0, end)) + '\n' + std::string(bytes.substr(end));
    out.problems_.push_back(
        {0, "it is in UTF-16, but its last lines are not; save the whole file as UTF-8"});
  }
  out.take_lines(text, folder_path);
  out.find_useless_rules(folder_path);
  return out;
}

void IgnoreRules::take_lines(std::string_view text, std::string_view folder_path) {
  for (std::size_t number = 1; !text.empty(); ++number) {
    const std::string_view line = take_ignore_line(text);
    own_lines_ = number;
    if (line.empty() || line.front() == '#' || line.front() == ';') continue;
    if (size() + problems_.size() >= limits::ignore_rules) {
      problems_.push_back(
          {number, fmt::format("line {} and all below are left out: more than {} rules", number,
                               limits::ignore_rules)});
      return;
    }
    if (!take_line({number, std::string(line)}, folder_path)) return;
  }
}

// A "!" of the others has cleared only their own rules.
IgnoreRules IgnoreRules::followed_by(const IgnoreRules& others,
                                     std::string_view folder_path) const {
  IgnoreRules out = *this;
  if (others.empty()) return out;
  out.text_ += '\0';
  for (const IgnoreRule& rule : others.rules_) {
    out.text_ += '\n' + rule.text;
    if (!out.take_line({own_lines_ + rule.line, rule.text}, folder_path)) break;
  }
  out.warnings_.clear();
  out.find_useless_rules(folder_path);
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

// Returns a few paths that the pattern matches, or none if it has a set or an escape. Their
// wildcards become a character that no other rule names, so that only as wide a wildcard matches.
static std::vector<std::string> typical_paths(std::string_view pattern) {
  const bool is_wild = pattern.find_first_of("*?[") != pattern.npos;
  if (is_wild && pattern.find_first_of("[\\") != pattern.npos) return {};
  if (pattern.ends_with('/')) pattern.remove_suffix(1);
  const bool is_name = pattern.find('/') == pattern.npos;
  if (pattern.starts_with('/')) pattern.remove_prefix(1);
  std::vector<std::string> paths(is_wild ? 2 : 1);
  for (std::size_t at = 0; at < pattern.size(); ++at) {
    if (pattern[at] != '*') {
      for (std::string& path : paths) path += pattern[at] == '?' ? '\1' : pattern[at];
      continue;
    }
    const std::size_t end = std::min(pattern.find_first_not_of('*', at), pattern.size());
    paths.front() += end - at > 1 ? "\1/\1" : "\1\1\1\1\1\1\1\1";
    paths.back() += ".\1";
    at = end - 1;
  }
  if (is_name) paths.push_back("\1/" + paths.front());
  std::erase_if(paths, [](const std::string& path) { return !is_canonical_path(path); });
  return paths;
}

IgnoreRules::Overruling IgnoreRules::overruling(const IgnoreRule& rule) const {
  Overruling first;
  for (const std::string& path : typical_paths(rule.pattern())) {
    for (const bool is_directory : {true, false}) {
      if (!is_directory && rule.text.ends_with('/')) continue;
      // An invented directory may be excluded although some real ones are not.
      Decision decision;
      for (PatternSet::Walk walk(patterns_, path, is_directory); !walk.ended();) {
        decision = decide_next(walk);
        if (decision.ignored && decision.matched.find('\1') == path.npos) break;
      }
      if (!decision.rule || decision.rule->includes() == rule.includes()) return {};
      if (first.line == 0 || decision.rule->line < first.line) first.line = decision.rule->line;
      first.excludes_parent |= decision.matched != path;
    }
  }
  return first;
}

// Judges by an invented name, and by typical paths of the first rules that include something.
bool IgnoreRules::replicates_files_in(const std::string& directory) const {
  constexpr std::size_t kIncludesTried = 64;
  const std::string prefix = directory.empty() ? "" : directory + '/';
  if (!ignores(prefix + '\1', false)) return true;
  for (const IgnoreRule& rule :
       rules_ | std::views::filter(&IgnoreRule::includes) | std::views::take(kIncludesTried)) {
    for (const std::string& typical : typical_paths(rule.pattern())) {
      std::string path = typical.contains('/') ? typical : prefix + typical;
      if (rule.text.ends_with('/')) path += "/\1";
      if (is_below(path, directory) && !is_access_rule(path) && !ignores(path, false)) return true;
    }
  }
  return false;
}

// Returns the rules that would keep `rule` from excluding the access rules of files that are
// replicated. A rule that spells out such a name is meant.
std::vector<std::string> IgnoreRules::exceptions_for(const IgnoreRule& rule) const {
  constexpr std::size_t kNamesChecked = 3;  // the spellings that IIS's own tools write
  const std::string_view pattern = rule.pattern();
  if (rule.includes() || pattern.find_first_of("*?[") == pattern.npos) return {};
  const std::size_t slash = pattern.rfind('/');
  std::vector<std::string> directories{"\1"};
  if (slash != pattern.npos) directories = typical_paths(pattern.substr(0, slash + 1));
  if (slash == 0) directories = {""};
  const auto lower = [](std::string_view text) {
    return text | std::views::transform([](char c) { return ascii_lower(c); }) |
           std::ranges::to<std::string>();
  };
  std::vector<std::string> exceptions;
  for (const std::string_view name : kUsualRuleNames | std::views::take(kNamesChecked)) {
    const auto loses_rule = [&](const std::string& directory) {
      const std::string path = (directory.empty() ? "" : directory + '/').append(name);
      const Decision decision = decide(path, false);
      return decision.rule == &rule && decision.matched == path && replicates_files_in(directory);
    };
    const auto is_meant = [&](const IgnoreRule& other) {
      return !other.includes() && lower(other.pattern()) == lower(name);
    };
    if (!lower(pattern).contains(lower(name)) && std::ranges::any_of(directories, loses_rule) &&
        std::ranges::none_of(rules_, is_meant))
      exceptions.push_back("+ " + std::string(name));
  }
  return exceptions;
}

void IgnoreRules::find_useless_rules(std::string_view folder_path) {
  const bool has_includes = std::ranges::any_of(rules_, &IgnoreRule::includes);
  for (const IgnoreRule& rule : rules_) {
    std::string why = rule_mistake(rule.text, folder_path);
    const Overruling other = why.empty() && has_includes ? overruling(rule) : Overruling{};
    if (other.excludes_parent)
      why = fmt::format(
          "line {} excludes a directory above that path; exclude DIRECTORY/* instead, below this "
          "rule",
          other.line);
    else if (other.line != 0)
      why = rule.includes() ? "a rule above excludes that path, and the first match decides"
                            : "a rule above includes that path, and the first match decides";
    else if (!rule.includes() && rule.pattern() == '/' + std::string(kIgnoreFile))
      why = "this file is always replicated";
    if (!why.empty())
      warnings_.push_back(
          {rule.line, fmt::format("line {} may have no effect: {}", rule.line, why)});
    if (auto exceptions = exceptions_for(rule); !exceptions.empty()) {
      std::string text = fmt::format(
          "line {} is not safe: it also excludes {}, so the files that this protects would be "
          "public on the other servers; put `{}` above it",
          rule.line, exceptions.front().substr(2), fmt::join(exceptions, "` and `"));
      warnings_.push_back({rule.line, std::move(text), std::move(exceptions)});
    }
  }
}

// Returns false if there is no room for further rules.
bool IgnoreRules::take_line(IgnoreRule rule, std::string_view folder_path) {
  // Only a lone "!" clears the rules. "- !" names a file, as in rsync 3.5.
  if (rule.text == "!") {
    patterns_ = {};
    rules_.clear();
    return true;
  }
  const std::size_t number = rule.line;
  const auto wrong = [&](const std::string& flaw) {
    const std::string mistake = rule_mistake(rule.text, folder_path);
    problems_.push_back({number, fmt::format("line {} is left out: {}", number,
                                             mistake.empty() ? "the pattern " + flaw : mistake)});
    return true;
  };
  if (rule.pattern().size() > limits::ignore_pattern_bytes)
    return wrong(fmt::format("is longer than {} bytes", limits::ignore_pattern_bytes));
  if (rule.text.find('\0') != rule.text.npos)
    return wrong("has a zero byte, as UTF-16 has; save the whole file as UTF-8");
  const auto pattern = IgnorePattern::parse(rule.pattern());
  if (!pattern) return wrong(pattern.error().message);
  if (patterns_.add(*pattern)) {
    rules_.push_back(std::move(rule));
    return true;
  }
  problems_.push_back({number, fmt::format("line {} and all below are left out: the rules with "
                                           "wildcards have more than {} characters",
                                           number, limits::ignore_states)});
  return false;
}

// Reads the walk's next name, and decides the path up to there.
IgnoreRules::Decision IgnoreRules::decide_next(PatternSet::Walk& walk) const {
  const std::size_t number = walk.next();
  if (walk.prefix() == kIgnoreFile) return {};
  if (left_out_.contains(walk.prefix())) return {true, nullptr, walk.prefix()};
  if (number == PatternSet::kNone) return {};
  return {!rules_[number].includes(), &rules_[number], walk.prefix()};
}

bool IgnoreRules::excludes(std::string_view path, bool is_directory) const {
  if (is_own_path(path)) return true;
  if (empty() || path.empty() || path == kRootPath) return false;
  bool excluded = false;
  for (PatternSet::Walk walk(patterns_, path, is_directory); !walk.ended();)
    excluded = decide_next(walk).ignored;
  return excluded;
}

IgnoreRules::Decision IgnoreRules::decide(std::string_view path, bool is_directory) const {
  if (is_own_path(path)) return {true, nullptr, path};
  if (empty() || path.empty() || path == kRootPath) return {};
  Decision decision;
  for (PatternSet::Walk walk(patterns_, path, is_directory); !walk.ended() && !decision.ignored;)
    decision = decide_next(walk);
  return decision;
}

bool IgnoreRules::ignores(std::string_view path, bool is_directory) const {
  return decide(path, is_directory).ignored;
}

}  // namespace syncline
