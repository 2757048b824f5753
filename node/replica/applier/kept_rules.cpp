#include "node/replica/applier/kept_rules.h"

#include "node/replica/base/access_rules.h"
#include "protocol/former_directory.h"
#include "protocol/rule.h"

namespace syncline::core {

// The logs of different servers arrive in any order, so a directory is often revived for files
// whose deletions are on their way. Unlike such a revival, a published rule cannot be undone. So a
// rule waits for this long, and for twice as long if the directory is empty, or log entries are
// missing.
constexpr std::uint64_t kRevivalSettlesMs = 2'000;
// If an empty directory has not even been deleted yet, its deletion is probably about to arrive.
constexpr std::uint64_t kDirectoryStaysMs = 30'000;
constexpr std::uint64_t kKeptRulePollMs = 250;

void KeptRules::on_entry(const std::string& path) {
  if (is_access_rule(path)) review(path);
  if (rules_.empty() || disk_kind(folder_.peek(path)) != Kind::directory) return;
  find_rule_in(folder_.index, folder_.id, path, [this](const std::string& rule) {
    if (rules_.contains(rule)) review(rule);
    return false;
  });
}

void KeptRules::review(const std::string& rule) {
  if (!folder_.policy.keeps_rule(rule, folder_.get(rule))) {
    if (is_leaf_on_disk(folder_.peek(rule))) folder_.paths.release(rule, Held::kept);
    return forget(rule);
  }
  std::uint64_t& live_since_ms = rules_.try_emplace(rule, kNever).first->second;
  if (live_kind(folder_.peek(parent_path(rule))) != Kind::directory ||
      folder_.policy.receive_only()) {
    live_since_ms = kNever;
    timers_.erase(rule);
  } else if (live_since_ms == kNever) {
    live_since_ms = folder_.now_ms();
    timers_.set(rule, live_since_ms + kRevivalSettlesMs);
  }
}

void KeptRules::forget(const std::string& rule) {
  if (rules_.erase(rule) > 0) timers_.erase(rule);
}

// No other server can have deleted a file that an application has just written here. That
// application may have relied on any rule that it saw, even if the rule's mark is void.
void KeptRules::on_version(const Record& version) {
  if (version.dot.actor != folder_.env.options.actor || version.revision ||
      version.cause != Cause::edit || version.content.kind == Kind::deleted)
    return;
  const auto bring_back = [&](const std::string& rule) {
    if (!has_tombstone(folder_.peek(rule))) return false;
    const PathEntry entry = folder_.get(rule);
    const bool is_needed = folder_.policy.keeps_rule(rule, entry) ||
                           RULE(upload_relies_on_old_rule, went_with_directory(*entry.live) &&
                                                               was_written_under(version, rule));
    if (RULE(upload_brings_its_rule_back, is_needed && can_publish(rule, entry)))
      publish(rule, entry);
    return false;
  };
  for (auto above = parent_of(version.path); !above.empty(); above = parent_of(above)) {
    if (!rules_.empty() || was_written_under(version, above + '/'))
      find_rule_in(folder_.index, folder_.id, above, bring_back);
  }
}

bool KeptRules::can_publish(const std::string& rule, const PathEntry& entry) const {
  return is_leaf_on_disk(entry) && !tasks_.contains(rule) && !folder_.policy.ignores(rule, entry) &&
         shows_version(entry);
}

void KeptRules::publish(const std::string& rule, const PathEntry& entry) {
  Draft draft(folder_.id, rule, entry.disk->state.content);
  draft.overwrite(*entry.disk);
  draft.follow(*entry.live);
  draft.written_ms = Draft::kEarliest;  // so that it loses to any real change since the deletion
  draft.on_disk = entry.disk->state;
  folder_.env.info(folder_.env.shown(folder_.id, rule) +
                   ": deleted on another server with its directory, but new files there need it");
  folder_.ledger.write(std::move(draft), entry);
}

static std::uint64_t delay_of_kept_rule(const FolderScope& folder, const Peers& peers,
                                        const std::string& directory) {
  if (folder.has_live_child(directory))
    return peers.has_all_announced() ? kRevivalSettlesMs : 2 * kRevivalSettlesMs;
  const PathEntry& entry = folder.peek(directory);
  return entry.live && is_revived(*entry.live) ? 2 * kRevivalSettlesMs : kDirectoryStaysMs;
}

void KeptRules::tick() {
  const std::uint64_t now_ms = folder_.now_ms();
  for (const std::string& rule : timers_.take_due(now_ms)) {
    const PathEntry entry = folder_.get(rule);
    const std::uint64_t delay_ms = delay_of_kept_rule(folder_, peers_, parent_of(rule));
    const bool is_due =
        now_ms >= rules_.at(rule) + delay_ms && folder_.scanned && !peers_.is_catching_up();
    if (!is_due || tasks_.contains(rule)) {
      timers_.set(rule, now_ms + kKeptRulePollMs);
    } else if (RULE(staying_directory_gets_its_rule_back,
                    is_deleted_with_directory(folder_.index, folder_.id, entry) &&
                        can_publish(rule, entry))) {
      publish(rule, entry);
    } else {
      forget(rule);
    }
  }
}

}  // namespace syncline::core
