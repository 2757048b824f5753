#include "node/replica/peers/rules_ahead.h"

#include <set>

#include "protocol/access_rule.h"

namespace syncline::core {

std::vector<Record> rules_covering(const Index& index, std::span<const Entries::Item> items) {
  std::vector<Record> rules;
  std::set<std::pair<FolderId, std::string_view>> directories;
  for (const Entries::Item& item : items) {
    const auto* record = std::get_if<Record>(&item.entry);
    if (!record || record->folder == kClusterFolder || record->content.kind == Kind::deleted)
      continue;
    const auto add = [&](std::string_view path) {
      const PathEntry* entry = index.peek(record->folder, path);
      if (entry && exists(*entry)) rules.push_back(*entry->live);
      return false;
    };
    for (std::string_view above = record->path; !above.empty();) {
      above = parent_path(above);
      if (!directories.emplace(record->folder, above).second) break;
      find_access_rule_in(above, add);
      if (above.empty()) add(kIgnoreFile);
    }
  }
  return rules;
}

bool is_rule_to_take_ahead(const Record& version, bool is_fully_synced) {
  return version.folder != kClusterFolder && version.content.kind != Kind::deleted &&
         (is_access_rule(version.path) || (!is_fully_synced && version.path == kIgnoreFile));
}

}  // namespace syncline::core
