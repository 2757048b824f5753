#include "protocol/ignore_mistake.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <ranges>
#include <utility>
#include <vector>

#include "protocol/ignore_pattern.h"
#include "protocol/limits.h"
#include "protocol/text/ascii.h"
#include "protocol/text/native_path.h"
#include "protocol/text/text.h"

namespace syncline {
namespace {

// Each of the functions below returns its text without one kind of mistake.

bool is_rule_letter(char c) { return ascii_lower(c) >= 'a' && ascii_lower(c) <= 'z'; }

std::string without_outer_spaces(std::string_view text) {
  // Web pages bring the no-break space and the zero-width one, and `cat` a second byte order mark.
  static constexpr std::array<std::string_view, 6> kSpaces{
      " ", "\t", "\xc2\xa0", "\xe2\x80\x8b", "\xe3\x80\x80", "\xef\xbb\xbf"};
  for (std::size_t before = 0; before != text.size();) {
    before = text.size();
    for (const std::string_view space : kSpaces) {
      if (text.starts_with(space)) text.remove_prefix(space.size());
      if (text.ends_with(space)) text.remove_suffix(space.size());
    }
  }
  return std::string(text);
}

std::string without_outer_quotes(std::string_view text) {
  using Quotes = std::pair<std::string_view, std::string_view>;
  static constexpr std::array<Quotes, 6> kQuotes{{{"\"", "\""},
                                                  {"'", "'"},
                                                  {"`", "`"},
                                                  {"\xe2\x80\x9c", "\xe2\x80\x9d"},
                                                  {"\xe2\x80\x98", "\xe2\x80\x99"},
                                                  {"\xe2\x80\x9e", "\xe2\x80\x9c"}}};
  // The comma is that of a list in the configuration of lsyncd.
  const std::string_view item = text.substr(0, text.size() - (text.ends_with(',') ? 1 : 0));
  for (const auto& [open, close] : kQuotes) {
    if (item.size() >= open.size() + close.size() && item.starts_with(open) &&
        item.ends_with(close))
      return std::string(item.substr(open.size(), item.size() - open.size() - close.size()));
  }
  return std::string(text);
}

// A shell's habit: /"My Files"/x. A quote within a name, as in `it's "new".jpg`, is no mistake.
std::string without_quoted_names(std::string_view pattern) {
  std::string out;
  for (std::size_t at = 0; at <= pattern.size();) {
    const std::size_t end = std::min(pattern.find('/', at), pattern.size());
    out += without_outer_quotes(pattern.substr(at, end - at));
    out += pattern.substr(end, 1);
    at = end + 1;
  }
  return out;
}

std::string without_rsync_option(std::string_view rule) {
  if (rule.starts_with("--exclude=") || rule.starts_with("--exclude "))
    return std::string(rule.substr(std::string_view("--exclude=").size()));
  if (rule.starts_with("--include=") || rule.starts_with("--include "))
    return "+ " + std::string(rule.substr(std::string_view("--include=").size()));
  return std::string(rule);
}

std::string with_space_after_sign(std::string_view rule) {
  const bool has_sign = rule.size() > 1 && (rule[0] == '+' || rule[0] == '-');
  if (!has_sign || (rule[1] != '/' && rule[1] != '\t')) return std::string(rule);
  return fmt::format("{} {}", rule[0], rule.substr(1));
}

// "Invoice #12.pdf" is a name.
std::string without_trailing_comment(std::string_view pattern) {
  for (std::size_t at = 1; at + 1 < pattern.size(); ++at) {
    if (pattern[at] != ' ' && pattern[at] != '\t') continue;
    const std::string_view rest = pattern.substr(at + 1);
    const bool is_number =
        rest.size() > 1 && rest[1] >= '0' && rest[1] <= '9' && pattern[at - 1] != '/';
    if ((rest[0] == '#' && !is_number) || rest[0] == ';' || rest.starts_with("//"))
      return without_outer_spaces(pattern.substr(0, at));
  }
  return std::string(pattern);
}

// In a pattern with wildcards, a backslash before these is an escape that works. Before a star it
// works too, but `logs\*` is far more often meant than a name with a star.
bool is_working_escape(std::string_view pattern, std::size_t at, std::string_view escaped) {
  return at + 1 < pattern.size() && escaped.contains(pattern[at + 1]) &&
         pattern.find_first_of("*?[") != pattern.npos;
}

std::string without_backslashes(std::string_view pattern) {
  std::string out;
  bool has_mistake = false, is_in_set = false;
  for (std::size_t at = 0; at < pattern.size(); ++at) {
    const char c = pattern[at];
    if (c != '\\' || is_in_set) {
      is_in_set = c == '[' || (is_in_set && c != ']');
      out += c;
    } else if (is_working_escape(pattern, at, "?[]")) {
      out += pattern.substr(at++, 2);
    } else {
      has_mistake |= !is_working_escape(pattern, at, ". #!(){}+$^-");
      const bool is_gits_escape =
          at + 1 < pattern.size() && std::string_view(" #!").contains(pattern[at + 1]);
      if (!is_gits_escape && !out.ends_with('/')) out += '/';
    }
  }
  return has_mistake ? out : std::string(pattern);
}

// Windows paths are typed in any case.
std::string without_folder_path(const std::string& pattern, std::string_view folder) {
  while (folder.ends_with('/')) folder.remove_suffix(1);
  const bool is_on_drive = has_drive(pattern) && is_rule_letter(pattern[0]);
  const std::string start = pattern.substr(0, folder.size());
  const bool is_same =
      is_on_drive ? ascii_lower(start) == ascii_lower(std::string(folder)) : start == folder;
  if (!folder.empty() && is_same && (pattern == start || pattern[start.size()] == '/'))
    return pattern.substr(start.size());
  return is_on_drive ? "" : pattern;
}

// Removes Syncthing's (?i) and (?d). Returns whether there was an (?i).
bool take_syncthing_prefixes(std::string& pattern) {
  bool ignores_case = false;
  while (pattern.starts_with("(?")) {
    const std::size_t end = pattern.find_first_not_of("id", 2);
    if (end == 2 || end == pattern.npos || pattern[end] != ')') break;
    ignores_case |= pattern.find('i') < end;
    pattern.erase(0, end + 1);
  }
  return ignores_case;
}

std::string in_both_cases(std::string_view pattern) {
  std::string out;
  bool is_in_set = false;
  for (const char c : pattern) {
    is_in_set = c == '[' || (is_in_set && c != ']');
    if (is_in_set || !is_rule_letter(c))
      out += c;
    else
      out += fmt::format("[{}{}]", static_cast<char>(ascii_lower(c) - 'a' + 'A'), ascii_lower(c));
  }
  return out;
}

// Returns the patterns that "{a,b}" stands for in a shell, or none if they are too many to show.
// Braces without a comma are part of many names.
std::vector<std::string> brace_alternatives(const std::string& pattern) {
  constexpr std::size_t kMostAlternatives = 16;
  std::vector<std::string> all{pattern};
  for (std::size_t i = 0; i < all.size();) {
    const std::string text = all[i];
    std::size_t open = text.find('{'), close = 0;
    for (; open != text.npos; open = text.find('{', open + 1)) {
      close = text.find_first_of("{}", open + 1);
      if (close != text.npos && text[close] == '}' && text.find(',', open) < close) break;
    }
    if (open == text.npos) {
      ++i;
      continue;
    }
    auto place = all.erase(all.begin() + static_cast<std::ptrdiff_t>(i));
    for (std::size_t end = 0, at = open + 1; at <= close; at = end + 1) {
      end = text.find_first_of(",}", at);
      place = all.insert(place, text.substr(0, open) + text.substr(at, end - at) +
                                    text.substr(close + 1)) +
              1;
      if (all.size() > kMostAlternatives) return {};
    }
  }
  return all;
}

// Corrects a rule step by step, and remembers the first reason.
struct RuleCorrection {
  std::string text;
  std::string_view why{};
  void step(std::string better, std::string_view reason) {
    if (why.empty() && better != text) why = reason;
    text = std::move(better);
  }
  void unwrap() {
    step(without_outer_spaces(text), "the space at its start or end is part of the name");
    step(without_outer_quotes(text), "the quotes are part of the name");
  }
};

std::string offer_of_rules(const std::string& sign, const std::vector<std::string>& patterns) {
  constexpr std::size_t kLongestOffer = 300;  // `status` sends this text to the other servers
  std::vector<std::string> rules;
  for (const std::string& pattern : patterns) {
    if (!IgnorePattern::parse(pattern)) return "";
    const bool needs_sign = sign.empty() && pattern.find_first_of("#;!") == 0;
    rules.push_back(fmt::format("`{}{}`", needs_sign ? "- " : sign, printable(pattern)));
  }
  const std::string offer = fmt::format("; write {}", fmt::join(rules, " and "));
  return rules.empty() || offer.size() > kLongestOffer ? "" : offer;
}

}  // namespace

// Splits "*.log *.tmp" and "cache/ logs/". Returns nothing for a name with spaces.
static std::vector<std::string> patterns_in_one_line(std::string_view text) {
  auto words = text | std::views::split(' ') | std::ranges::to<std::vector<std::string>>();
  std::erase(words, "");
  const auto is_pattern = [](const std::string& word) {
    return word.size() > 2 && (word.starts_with("*.") || word.ends_with('/'));
  };
  return std::ranges::all_of(words, is_pattern) ? words : std::vector<std::string>{};
}

std::string rule_mistake(std::string_view rule, std::string_view folder_path) {
  if (rule.size() > 2 * limits::ignore_pattern_bytes || rule.contains('\0') ||
      without_outer_spaces(rule).empty())
    return "";
  if (!is_utf8(rule) || rule.contains("\xef\xbf\xbd"))
    return "it has bytes that are not UTF-8; save it as UTF-8, or write * for those letters";
  RuleCorrection fix{std::string(rule)};
  fix.unwrap();
  if (fix.text.find_first_of("#;") == 0 && !fix.why.empty() &&
      fix.text == without_outer_spaces(rule))
    return "a comment must begin in the first column";
  fix.step(without_rsync_option(fix.text), "rsync's option is part of the name");
  fix.step(with_space_after_sign(fix.text), "a space must follow the + or -");
  if (fix.text.starts_with('!'))
    fix.step("+ " + fix.text.substr(1), "\"!\" is part of the name, and \"+ \" includes a path");
  const bool has_sign = fix.text.starts_with("+ ") || fix.text.starts_with("- ");
  const std::string sign = fix.text.substr(0, has_sign ? 2 : 0);
  fix.text.erase(0, sign.size());
  fix.step(without_trailing_comment(fix.text),
           "a comment needs a line of its own (in a name, write ? for the space before it)");
  fix.unwrap();
  fix.step(without_quoted_names(fix.text), "the quotes are part of the name");
  std::string bare = fix.text;
  const bool ignores_case = take_syncthing_prefixes(bare);
  fix.step(bare, "Syncthing's (?i) and (?d) are part of the name");
  fix.step(without_backslashes(fix.text), "a backslash does not separate directories");
  fix.step(without_folder_path(fix.text, folder_path),
           "a path must begin at the top of the folder, and not include the folder's own path");
  if (fix.text.starts_with("./")) fix.step(fix.text.substr(1), "no path begins with \"./\"");
  if (ignores_case) fix.text = in_both_cases(fix.text);
  std::vector<std::string> patterns = brace_alternatives(fix.text);
  if (patterns.size() != 1) {
    fix.step("", "{a,b} is part of the name, so each needs its own rule");
  } else if (auto words = patterns_in_one_line(fix.text); words.size() > 1) {
    patterns = std::move(words);
    fix.step("", "the space is part of the name, so each pattern needs its own rule");
  }
  return fix.why.empty() ? "" : std::string(fix.why) + offer_of_rules(sign, patterns);
}

static std::string add_command(std::string_view group, std::string_view folder,
                               std::string_view rule) {
  return fmt::format("syncline {} add {}{}", group,
                     folder.empty() ? "" : "--folder " + shell_word(folder) + ' ',
                     rule_mistake(rule, "").empty() ? shell_word(rule) : "PATH");
}

std::string ignore_add_command(std::string_view folder, std::string_view rule) {
  return add_command("ignore", folder, rule);
}

std::string cache_add_command(std::string_view folder, std::string_view rule) {
  return add_command("cache", folder, rule);
}

}  // namespace syncline
