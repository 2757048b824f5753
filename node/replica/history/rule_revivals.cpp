#include "node/replica/history/rule_revivals.h"

#include "protocol/access_rule.h"
#include "protocol/arrival.h"
#include "protocol/rule.h"

namespace syncline::core {

// `rm -r` may delete the rule first, and a huge directory takes minutes. A rule that went earlier
// than this before its directory was removed on purpose.
constexpr std::uint64_t kLongestRemovalMs = 3'600'000;
constexpr std::size_t kRulesRevivedAtOnce = 64;

bool RuleRevivals::is_own_revival(const Record& version) const {
  return version.cause == Cause::revival && version.content.kind == Kind::directory &&
         !RULE(only_deleter_revives_rules, !folder_.ledger.members.is_own(origin_of(version).dot));
}

void RuleRevivals::on_replaced(const Record& version, const Record& successor) {
  if (version.content.kind == Kind::directory || !is_own_revival(successor) ||
      folder_.policy.send_only() || folder_.policy.receive_only())
    return;
  for (const std::string_view name : kAccessRuleNames) {
    const std::string rule = version.path + '/' + std::string(name);
    if (RULE(revival_includes_rules, has_tombstone(folder_.peek(rule))))
      waiting_.emplace(rule, arrival_ms(version, folder_.env.now.wall_ms));
  }
  tick();
}

void RuleRevivals::tick() {
  // A log has only the latest version of a directory, which may follow its files. So the directory
  // may turn out to have been created anew, and its old rules must then stay deleted.
  if (waiting_.empty() || RULE(revived_rule_awaits_logs, !peers_.has_all_announced())) return;
  for (std::size_t n = 0; n < kRulesRevivedAtOnce && !waiting_.empty(); ++n) {
    const auto rule = waiting_.extract(waiting_.begin());
    const std::optional<Record> directory = folder_.peek(parent_path(rule.key())).live;
    if (directory && is_own_revival(*directory)) revive(rule.key(), rule.mapped());
  }
}

void RuleRevivals::revive(const std::string& rule, std::uint64_t directory_deleted_ms) {
  const PathEntry entry = folder_.get(rule);
  // If a rewind or another server has deleted the rule, it may have been an intruder's.
  if (!has_tombstone(entry) || entry.live->cause != Cause::edit ||
      RULE(foreign_deletion_of_rule_stays, !folder_.ledger.members.is_own(entry.live->dot)))
    return;
  const std::vector<HistoryRow> rows = store_.table.list(rule, false, "", 1);
  if (rows.empty()) return;
  const HistoryRow& last = rows.front();
  if (last.record.content.kind == Kind::deleted || last.record.content.kind == Kind::directory ||
      folder_.policy.ignores(rule, last.record.content.kind) ||
      RULE(old_rule_stays_deleted, last.until_ms + kLongestRemovalMs < directory_deleted_ms))
    return;
  Draft draft(folder_.id, rule, last.record.content);
  draft.follow(*entry.live);
  draft.written_ms = Draft::kEarliest;  // so that a rule written since the deletion wins
  draft.is_found = true;                // so that the history lists it under the present time
  folder_.env.info(folder_.env.shown(folder_.id, rule) +
                   ": restored, because a file from another server has brought its deleted "
                   "directory back");
  folder_.ledger.write(std::move(draft), entry);
}

}  // namespace syncline::core
