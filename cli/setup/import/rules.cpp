#include <algorithm>
#include <array>
#include <sstream>
#include <utility>

#include "cli/setup/import/tables.h"
#include "protocol/ignore.h"
#include "protocol/ignore_pattern.h"
#include "protocol/text/decode.h"
#include "protocol/text/native_path.h"
#include "protocol/text/text.h"

namespace syncline {
namespace {

constexpr std::size_t kMaxImportedRules = 10'000;  // each job has copies of them in memory

Status add_rule(std::string_view sign, std::string_view pattern, Rules& rules) {
  if (pattern.empty()) return {};
  if (rules.size() >= kMaxImportedRules)
    return fail(Error::Code::invalid,
                "there are more than " + std::to_string(kMaxImportedRules) + " rules");
  if (!is_utf8(pattern)) return fail(Error::Code::invalid, std::string("a pattern ") + kNotUtf8);
  if (const auto parsed = IgnorePattern::parse(pattern); !parsed)
    return fail(Error::Code::invalid, "the pattern " + parsed.error().message);
  if (printable(pattern) != pattern)
    return fail(Error::Code::invalid, "a pattern has characters that cannot be printed");
  rules.push_back(std::string(sign) + std::string(pattern));
  return {};
}

// Adds a rule of --exclude or --include. `sign` applies if the rule has no prefix.
Status add_prefixed(std::string_view sign, std::string_view rule, Rules& rules) {
  if (rule == "!") rules.clear();
  if (rule == "!") return {};
  const bool has_sign = rule.starts_with("- ") || rule.starts_with("+ ");
  return has_sign ? add_rule(rule.substr(0, 2), rule.substr(2), rules)
                  : add_rule(sign, rule, rules);
}

Status add_filter(std::string_view rule, Rules& rules) {
  for (const auto& [word, sign] : std::to_array<std::pair<std::string_view, std::string_view>>(
           {{"exclude ", "- "}, {"include ", "+ "}, {"- ", "- "}, {"+ ", "+ "}})) {
    if (rule.starts_with(word)) return add_rule(sign, rule.substr(word.size()), rules);
  }
  if (rule == "!" || rule == "clear") return add_prefixed("", "!", rules);
  return fail(Error::Code::unsupported,
              "only the filter rules \"- PATTERN\", \"+ PATTERN\" and \"!\", without modifiers, "
              "can be translated for .synclineignore");
}

Status add_file(std::string_view sign, const std::string& name, const ImportFiles& files,
                Rules& rules) {
  const std::string path = place_of(name).path;
  if (!path.starts_with('/') && !has_drive(path))
    return fail(Error::Code::invalid, "write the list's absolute path");
  const auto text = files(path);
  if (!text && text.error().code == Error::Code::refused) return std::unexpected(text.error());
  if (!text) return fail(Error::Code::io, text.error().message + "; copy that list to this server");
  std::string list = decode_text(*text);
  std::ranges::replace(list, '\r', '\n');  // rsync ends a rule at either
  std::istringstream lines(list);
  for (std::string line; std::getline(lines, line);) {
    if (line.starts_with('#') || line.starts_with(';')) continue;
    if (line.find_first_not_of(" \t") == line.npos) continue;
    if (const Status added = add_prefixed(sign, line, rules); !added) return added;
  }
  return {};
}

}  // namespace

Status add_rules_of_option(std::string_view name, const std::string& value,
                           const ImportFiles& files, Rules& rules) {
  const char* sign = name.starts_with("include") ? "+ " : "- ";
  if (name == "exclude" || name == "include") return add_prefixed(sign, value, rules);
  if (name == "exclude-from" || name == "include-from") return add_file(sign, value, files, rules);
  return name == "filter" ? add_filter(value, rules) : Status{};
}

// White space separates the rules of a parameter; a lone sign belongs to the next word.
Status add_rules_of_parameter(std::string_view name, const std::string& value,
                              const ImportFiles& files, Rules& rules) {
  if (name == "exclude from") return add_rules_of_option("exclude-from", value, files, rules);
  if (name == "include from") return add_rules_of_option("include-from", value, files, rules);
  std::istringstream words(value);
  for (std::string rule, pattern; words >> rule;) {
    if ((rule == "-" || rule == "+") && words >> pattern) rule += ' ' + pattern;
    if (const Status added = add_rules_of_option(name, rule, files, rules); !added) return added;
  }
  return {};
}

Result<Rules> rules_below(const Rules& rules, const std::string& name) {
  Rules below;
  for (const std::string& rule : rules) {
    const bool is_anchored = rule[2] == '/';
    const std::string pattern = rule.substr(is_anchored ? 3 : 2);
    const std::string first = pattern.substr(0, pattern.find('/'));
    const std::string rest = pattern.substr(first.size());
    const bool matches = IgnoreRules::parse("- /" + first).ignores(name, true);
    if (first.find("**") != first.npos || (matches && rest.size() <= 1))
      return fail(Error::Code::unsupported,
                  "the rule \"" + rule + "\" counts from above the directory " + name);
    if (matches) below.push_back(rule.substr(0, 2) + rest);
    if (!is_anchored) below.push_back(rule);
  }
  return below;
}

}  // namespace syncline
