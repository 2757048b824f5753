#include "node/replica/peers/rules_ahead.h"

#include <set>

#include "node/replica/base/access_rules.h"
#include "protocol/former_directory.h"
#include "protocol/rule.h"

namespace syncline::core {

static bool is_private_directory(const Record& version) {
  return version.content.kind == Kind::directory && (version.content.mode & 0001) == 0;
}

std::vector<Record> rules_covering(const Index& index, std::span<const Entries::Item> items) {
  std::vector<Record> rules;
  std::set<std::pair<FolderId, std::string_view>> directories;
  for (const Entries::Item& item : items) {
    const auto* record = std::get_if<Record>(&item.entry);
    if (!record || record->folder == kClusterFolder || record->content.kind == Kind::deleted)
      continue;
    const auto add = [&](const std::string& path) {
      const PathEntry entry = index.get(record->folder, path).value_or(PathEntry{});
      if (exists(entry) || is_deleted_with_directory(index, record->folder, entry))
        rules.push_back(*entry.live);
      return false;
    };
    for (std::string_view above = record->path; !above.empty();) {
      above = parent_path(above);
      if (!directories.emplace(record->folder, above).second) break;
      find_rule_in(index, record->folder, above, add);
      if (above.empty()) add(std::string(kIgnoreFile));
      if (const PathEntry* directory = index.peek(record->folder, above);
          directory && directory->live && is_private_directory(*directory->live))
        rules.push_back(*directory->live);
    }
  }
  // A rule that came first would make its directory with the default mode.
  std::ranges::stable_partition(rules, is_private_directory);
  return rules;
}

bool is_rule_to_take_ahead(const Record& version, bool is_fully_synced, bool is_relayed) {
  if (version.folder == kClusterFolder) return false;
  if (RULE(private_directory_is_sent_ahead, is_relayed && is_private_directory(version)))
    return true;
  if (version.content.kind == Kind::deleted) return went_with_directory(version).has_value();
  return is_access_rule(version.path) || (!is_fully_synced && version.path == kIgnoreFile);
}

bool is_expected_revival(const Index& index, const Record& version) {
  if (version.cause != Cause::revival) return false;
  const PathEntry* entry = index.peek(version.folder, version.path);
  const auto known = entry ? entry->live.and_then(last_directory) : std::nullopt;
  return !RULE(narrowed_revival_is_taken_ahead, known != version.content);
}

}  // namespace syncline::core
