#pragma once
#include <algorithm>
#include <array>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "protocol/record.h"
#include "protocol/subtree.h"

// An *access rule* is a file with which Apache or IIS protects its directory and all below it:
// `.htaccess`, or `web.config` in any letter case. It counts as a part of that directory's
// permissions, so no file may overtake it or outlast it. Thread-safe.
namespace syncline {

// The spellings that tools write, for callers that can only probe names one by one.
inline constexpr std::array<std::string_view, 5> kUsualRuleNames{
    ".htaccess", "web.config", "Web.config", "Web.Config", "WEB.CONFIG"};

bool is_access_rule(std::string_view path);

// Returns all 512 spellings of web.config, sorted bytewise. They live as long as the process.
std::span<const std::string> web_config_spellings();

// Returns the first path of a rule in `directory` ("": the root) for which `holds` is true, or "".
// `holds` looks the path up in a sorted collection. `name_after(path)` returns what follows the
// directory in that collection's next path, or nullopt if the directory has no further one, so that
// two or three lookups cover all spellings.
template <class Predicate, class NameAfter>
std::string find_access_rule_in(std::string_view directory, Predicate&& holds,
                                NameAfter&& name_after) {
  std::string rule(directory);
  if (!rule.empty()) rule += '/';
  const std::size_t name_at = rule.size();
  if (holds(rule.append(kUsualRuleNames.front()))) return rule;
  const auto names = web_config_spellings();
  for (auto name = names.begin(); name != names.end();) {
    if (holds(rule.replace(name_at, std::string::npos, *name))) return rule;
    const std::optional<std::string> next = name_after(rule);
    if (!next) break;
    name = std::lower_bound(name + 1, names.end(), *next);
  }
  return "";
}

// The tombstone of a rule is *marked* if the rule was deleted along with its directory, so that
// nobody has meant to lift the protection. See PROTOCOL.md, "Rule that went with its directory".

// The mark of a rule whose directory had been made anew when the deletion was published. No version
// has this timestamp: the earliest, such as a new member's directories, have 1.
inline constexpr Hlc kDirectoryMadeAnew{0};

// Returns the origin's timestamp of the directory that the rule went with, or nullopt if the record
// is no marked tombstone.
std::optional<Hlc> went_with_directory(const Record& record);
// Sets or removes the mark. Call it before the record is signed.
void set_went_with_directory(Record& record, std::optional<Hlc> directory);

// A file's version says which directories above it had a rule on its writer's disk. See
// PROTOCOL.md, "Rules above a file".

// True if the directory of `rule`, which is above the file and not the root, is among those.
bool was_written_under(const Record& file, std::string_view rule);
// Stores the directories of these rules, which are above the file. Call it before the record is
// signed.
void set_written_under(Record& file, std::span<const std::string> rules);

}  // namespace syncline
