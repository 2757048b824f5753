#include "protocol/cache_overlap.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <iterator>
#include <set>

#include "protocol/text/text.h"

namespace syncline {

// Returns the patterns of the ignore rules that keep all of the cache `rule` on one server, or a
// part of it that the `caches` do not except. A rule such as `*.log`, which is about other places
// too, does not count.
static std::vector<std::string> ignore_rules_against(const IgnoreRule& rule,
                                                     const IgnoreRules& caches,
                                                     const IgnoreRules& ignored) {
  const auto rule_covering = [](const IgnoreRules& rules, const IgnoreRule& other) {
    const std::size_t line = rules.overruling({0, "+ " + std::string(other.pattern())}).line;
    const auto found = std::ranges::find(rules.rules(), line, &IgnoreRule::line);
    return found == rules.rules().end() ? std::string_view() : found->pattern();
  };
  const std::string_view outer = rule_covering(ignored, rule);
  std::vector<std::string> patterns;
  for (const IgnoreRule& each : ignored.rules()) {
    if (each.includes() || rule.includes()) continue;
    if (each.pattern() == outer || each.pattern() == rule.pattern() ||
        rule_covering(caches, each) == rule.pattern())
      patterns.push_back(shell_word(each.pattern()));
  }
  return patterns;
}

Status check_caches_are_replicated(std::span<const IgnoreRule> added, std::string_view caches,
                                   const IgnoreRules& ignored, const std::string& folder) {
  const IgnoreRules after = IgnoreRules::parse(caches);
  std::set<std::string> patterns;
  for (const IgnoreRule& rule : added)
    std::ranges::move(ignore_rules_against(rule, after, ignored),
                      std::inserter(patterns, patterns.end()));
  if (patterns.empty()) return {};
  return fail(
      Error::Code::refused,
      fmt::format(
          "files of this cache are ignored, so their deletion would stay on one "
          "server; if all that these ignore rules match may be replicated, first "
          "run `syncline ignore remove --folder {} {}`; otherwise make them or the cache narrower",
          shell_word(folder), fmt::join(patterns, " ")));
}

}  // namespace syncline
