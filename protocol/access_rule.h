#pragma once
#include <algorithm>
#include <array>
#include <string>
#include <string_view>

#include "protocol/record.h"
#include "protocol/subtree.h"

// An *access rule* is a file with which Apache or IIS protects its directory and all below it. It
// counts as a part of that directory's permissions, so no file may overtake it. Thread-safe.
namespace syncline {

// IIS accepts any case. These are the spellings that its tools write.
inline constexpr std::array<std::string_view, 4> kAccessRuleNames{".htaccess", "web.config",
                                                                  "Web.config", "Web.Config"};

inline bool is_access_rule(std::string_view path) {
  return std::ranges::count(kAccessRuleNames, path.substr(path.rfind('/') + 1)) > 0;
}

// Returns the first path of a rule in `directory` ("": the root) for which `holds` is true, or "".
template <class Predicate>
std::string find_access_rule_in(std::string_view directory, Predicate&& holds) {
  std::string rule(directory);
  if (!rule.empty()) rule += '/';
  const std::size_t name_at = rule.size();
  for (const std::string_view name : kAccessRuleNames) {
    if (holds(rule.replace(name_at, std::string::npos, name))) return rule;
  }
  return "";
}

// Likewise for all rules that would apply to `path`, the innermost first.
template <class Predicate>
std::string find_access_rule_above(std::string_view path, Predicate&& holds) {
  std::string rule;
  while (rule.empty() && !path.empty()) rule = find_access_rule_in(path = parent_path(path), holds);
  return rule;
}

}  // namespace syncline
