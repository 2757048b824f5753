#include "node/replica/observer/vanished_rules.h"

#include "protocol/access_rule.h"
#include "protocol/rule.h"

namespace syncline::core {

// A directory counts as staying once nothing below it has been deleted for this long.
constexpr std::uint64_t kDirectoryQuietMs = 500;
// In a cache or a directory of sessions, the deletions never pause.
constexpr std::uint64_t kMaxRuleDelayMs = 60'000;

VanishedRules::Wait& VanishedRules::wait_in(const std::string& directory) {
  const std::uint64_t now_ms = folder_.now_ms();
  Wait& wait = waits_.try_emplace(directory, now_ms, now_ms).first->second;
  wait.last_read_ms = now_ms;
  return wait;
}

// A read cannot tell a directory from an earlier one of that name, because inodes are reused.
void VanishedRules::note_departure(const WatchEvent& event) {
  const std::string& path = event.kind == WatchEvent::Kind::moved ? event.from : event.path;
  if (event.directory) {
    if (event.subtree || waits_.contains(path)) wait_in(path).has_gone = true;
  } else if (is_access_rule(path)) {
    // The job that has put the rule there may not have reported back yet.
    const PathEntry& rule = folder_.peek(path);
    if (is_leaf_on_disk(rule) || RULE(arriving_rule_can_vanish, exists(rule)))
      wait_in(parent_of(path));
  }
}

bool VanishedRules::has_lost_directory(const std::string& rule) const {
  for (auto above = parent_path(rule); !above.empty(); above = parent_path(above)) {
    if (const auto wait = waits_.find(above); wait != waits_.end() && wait->second.has_gone)
      return true;
  }
  return false;
}

void VanishedRules::on(const WatchEvent& event) {
  const bool has_vanished = event.kind == WatchEvent::Kind::vanished;
  if (has_vanished || event.kind == WatchEvent::Kind::moved) note_departure(event);
  if (waits_.empty() || !has_vanished) return;
  for (auto above = parent_path(event.path); !above.empty(); above = parent_path(above)) {
    if (const auto wait = waits_.find(above); wait != waits_.end())
      wait->second.last_deletion_ms = folder_.now_ms();
  }
}

std::optional<std::uint64_t> VanishedRules::postponement(const Observation& seen) {
  if (seen.state != Observation::State::absent || !is_access_rule(seen.path)) return std::nullopt;
  const std::string directory = parent_of(seen.path);
  const PathEntry entry = folder_.get(seen.path);
  if (!is_leaf_on_disk(entry) || folder_.policy.ignores(seen.path, entry) ||
      disk_kind(folder_.peek(directory)) != Kind::directory)
    return std::nullopt;
  // What the first scan finds has happened a while ago, unless the watcher has reported it too.
  if (!seen.is_directory_gone && (!folder_.scanned || folder_.recovering) &&
      !RULE(rule_waits_during_first_scan, waits_.contains(directory)))
    return std::nullopt;
  PathTable& table = folder_.table;
  const std::uint64_t now_ms = folder_.now_ms();
  const Wait& wait = wait_in(directory);
  if (now_ms >= wait.since_ms + kMaxRuleDelayMs) return std::nullopt;
  const std::uint64_t quiet_ms = wait.last_deletion_ms + kDirectoryQuietMs;
  if (RULE(rule_waits_for_quiet_directory, now_ms < quiet_ms)) return quiet_ms;
  // The directory's own event may have been lost.
  if (seen.is_directory_gone && !table.is_scanning() && !table.waiting(directory))
    table.mark(directory);
  if (RULE(rule_waits_for_its_directory,
           seen.is_directory_gone || table.may_find_deletions(directory)))
    return now_ms + kDirectoryQuietMs;
  return std::nullopt;
}

void VanishedRules::tick() {
  constexpr std::uint64_t kForgottenAfterMs = 10 * kDirectoryQuietMs;
  const std::uint64_t now_ms = folder_.now_ms();
  if (waits_.empty() || now_ms < swept_ms_ + kForgottenAfterMs) return;
  swept_ms_ = now_ms;
  std::erase_if(waits_, [&](const auto& wait) {
    return now_ms >= wait.second.last_read_ms + kForgottenAfterMs &&
           !(wait.second.has_gone && folder_.table.may_find_deletions(wait.first));
  });
}

}  // namespace syncline::core
