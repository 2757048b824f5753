#include "node/replica/base/access_rules.h"

#include "protocol/former_directory.h"
#include "protocol/rule.h"
#include "storage/index/codec.h"

namespace syncline::core {

std::string find_rule_in(const Index& index, FolderId folder, std::string_view directory,
                         const RuleTest& test) {
  const std::string prefix = directory.empty() ? "" : std::string(directory) + '/';
  // The index does not keep the entries of a directory with a very long path in order.
  const bool is_ordered = prefix.size() + web_config_spellings().front().size() < kPathHeadBytes;
  for (const std::string_view name :
       std::span(kUsualRuleNames).first(is_ordered ? 1 : kUsualRuleNames.size())) {
    if (std::string rule = std::string(prefix).append(name); test(rule)) return rule;
  }
  if (!is_ordered) return "";
  for (const std::string& rule : index.web_configs_in(folder, directory))
    if (test(rule)) return rule;
  return "";
}

std::string find_rule_above(const Index& index, FolderId folder, std::string_view path,
                            const RuleTest& test) {
  std::string rule;
  while (rule.empty() && !path.empty()) {
    path = parent_path(path);
    rule = find_rule_in(index, folder, path, test);
  }
  return rule;
}

bool is_deleted_with_directory(const Index& index, FolderId folder, const PathEntry& rule) {
  const auto went_with = rule.live ? went_with_directory(*rule.live) : std::nullopt;
  if (!went_with) return false;
  const std::string path = parent_of(rule.live->path);
  const PathEntry* directory = index.peek(folder, path);
  if (!directory || live_kind(*directory) != Kind::directory) return !path.empty();
  const bool is_newer =
      !is_revived(*directory->live) && origin_of(*directory->live).hlc > *went_with;
  return !RULE(new_directory_voids_the_mark, is_newer || went_with == kDirectoryMadeAnew);
}

}  // namespace syncline::core
