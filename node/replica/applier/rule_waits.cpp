#include "node/replica/applier/rule_waits.h"

#include "protocol/rule.h"

namespace syncline::core {

// Further rules take their ordinary turn, and the Backlog polls the paths that wait for them.
constexpr std::size_t kMaxAwaitedRules = 256;

bool RuleWaits::is_coming(const std::string& rule) const {
  if (rule == kIgnoreFile && folder_.lacks_ignore_rules) return true;
  const PathEntry& entry = folder_.peek(rule);
  if (!entry.pending() || !exists(entry) || live_kind(entry) == Kind::directory ||
      same_data(disk_state(entry).content, entry.live->content))
    return false;
  // A peer that has just connected may have both the missing rule and the files below it.
  const bool has_new_source = folder_.problems.is_unavailable(rule) &&
                              applier_.retries.contains(rule) &&
                              applier_.retries.failures(rule) == 0;
  return !folder_.problems.is_stuck(rule) || has_new_source;
}

std::string RuleWaits::rule_for(const PathEntry& entry) {
  const std::string& path = entry.live->path;
  if (path == kRootPath || path == kIgnoreFile) return "";
  if (std::string rules(kIgnoreFile); !folder_.is_syncing() && is_coming(rules)) return rules;
  if (!exists(entry) || live_kind(entry) == Kind::directory || is_access_rule(path) ||
      same_data(disk_state(entry).content, entry.live->content) ||
      free_directory_ == parent_path(path))
    return "";
  if (SHORTCUT(folder_.counts().pending == 1)) return "";  // a single upload
  std::string rule = find_access_rule_above(path, std::bind_front(&RuleWaits::is_coming, this));
  if (rule.empty()) free_directory_ = parent_path(path);
  return rule;
}

void RuleWaits::await(const std::string& rule) {
  if (awaited_.insert(rule).second) applier_.set_urgent(rule, true);
}

bool RuleWaits::holds_back(const PathEntry& entry) {
  const std::string rule = rule_for(entry);
  if (rule.empty()) return false;
  const bool fits = awaited_.size() < kMaxAwaitedRules || folder_.urgent.contains(entry.live->path);
  if (fits) await(rule);
  return true;
}

bool RuleWaits::is_still_needed(const PathEntry& entry) const {
  constexpr std::size_t kPathsToCheck = 64;
  if (exists(entry) || !is_access_rule(entry.live->path)) return false;
  const std::string directory = parent_of(entry.live->path);
  const auto is_going = [&](const std::string& path) {
    const PathEntry& other = folder_.peek(path);
    return is_at_or_below(path, directory) && !is_access_rule(path) && !exists(other) &&
           is_leaf_on_disk(other) && !folder_.problems.is_stuck(path);
  };
  return std::ranges::any_of(folder_.index.pending(folder_.id, directory, kPathsToCheck), is_going);
}

// No timer is needed, because the Backlog keeps polling the paths that wait.
bool RuleWaits::tick() {
  constexpr std::size_t kLogsPerRule = 4;  // a rule costs about as much as that many logs
  free_directory_.reset();
  return visits_.allows(folder_.env, awaited_.size() * kLogsPerRule);
}

std::vector<std::string> RuleWaits::take_ended() {
  if (folder_.lacks_ignore_rules) await(std::string(kIgnoreFile));  // the reads wait for it, too
  std::vector<std::string> ended;
  std::erase_if(awaited_, [&](const std::string& rule) {
    if (is_coming(rule)) return false;
    applier_.set_urgent(rule, false);
    ended.push_back(rule);
    return true;
  });
  return ended;
}

}  // namespace syncline::core
