#include "node/replica/applier/rule_waits.h"

#include "node/replica/applier/applier.h"
#include "node/replica/base/access_rules.h"
#include "protocol/rule.h"

namespace syncline::core {

// Further rules take their ordinary turn, and the Backlog polls the paths that wait for them.
constexpr std::size_t kMaxAwaitedRules = 256;
// A writer that knows of a rule's deletion publishes the rule again within this time, unless it has
// lost the rule since.
constexpr std::uint64_t kRuleReturnsMs = 6'000;
constexpr std::size_t kMaxReturningRules = 16'384;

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

bool RuleWaits::is_returning(const std::string& rule) const {
  if (const PathEntry& entry = folder_.peek(rule); !has_tombstone(entry) || is_on_disk(entry))
    return false;
  return is_deleted_with_directory(folder_.index, folder_.id, folder_.get(rule));
}

bool RuleWaits::lacks_rule_above(const std::string& path) const {
  const auto is_missing = [this](const std::string& rule) {
    return is_coming(rule) || is_returning(rule);
  };
  return !find_rule_above(folder_.index, folder_.id, path, is_missing).empty();
}

// While the writer cannot answer, the file stays invisible, and `status` lists it.
bool RuleWaits::awaits_return(const std::string& rule, const Record& file) {
  const Dot tombstone = folder_.peek(rule).live->dot;
  const MemberIds& members = folder_.ledger.members;
  const NodeId writer = members.node_of(author_of(file).actor);
  const Peer* peer = peers_.greeted(writer);
  const bool is_known =
      peer ? peer->vector.covers(tombstone) && !peer->role.halted
           : writer == folder_.env.options.self || !std::ranges::contains(members.ids(), writer);
  if (returns_.size() >= kMaxReturningRules && !returns_.contains(rule))
    returns_.erase(returns_.begin());
  Return& wait = returns_[rule][writer];
  if (wait.tombstone == tombstone && wait.is_given_up) return false;
  const ActorId run = peer ? peer->actor : ActorId{};
  if (wait.tombstone != tombstone || wait.run != run || wait.is_known_to_writer != is_known)
    wait = {tombstone, run, folder_.now_ms(), is_known};
  if (folder_.now_ms() < wait.since_ms + kRuleReturnsMs) return true;
  // A dead link stays up for some seconds, so silence counts only once the writer has answered.
  if (RULE(silent_writer_is_asked,
           is_known && peer && wait.announces.value_or(peer->announces) == peer->announces)) {
    if (!std::exchange(wait.announces, peer->announces))
      folder_.env.send(writer, Lane::control, AskVector{});
    return true;
  }
  wait.is_given_up = is_known;
  if (!is_known)
    folder_.problems.report_stuck(
        file.path,
        "waits for the access rule of its directory, which only the server that wrote this file "
        "still has; check that server with `syncline status`",
        ProblemKind::stuck_path);
  return !is_known;
}

// An application has removed a directory from a receive-only folder, and a peer's file is about to
// bring it back.
void RuleWaits::revert_local_deletion(const std::string& rule) {
  const PathEntry entry = folder_.get(rule);
  const PathEntry& directory = folder_.peek(parent_path(rule));
  if (RULE(receiver_gets_rule_back_with_directory, entry.held == Held::unpublished &&
                                                       exists(entry) && !is_on_disk(entry) &&
                                                       directory.live && !is_on_disk(directory)))
    folder_.paths.revert(rule);
}

std::string RuleWaits::rule_for(const Record& version, const PathEntry& entry) {
  const std::string& path = version.path;
  if (path == kRootPath || path == kIgnoreFile) return "";
  if (std::string rules(kIgnoreFile); !folder_.is_syncing() && is_coming(rules)) return rules;
  if (version.content.kind == Kind::deleted) return "";
  if (folder_.policy.receive_only() && folder_.counts().unpublished > 0) {
    find_rule_above(folder_.index, folder_.id, path, [this](const std::string& rule) {
      revert_local_deletion(rule);
      return false;
    });
  }
  if (version.content.kind == Kind::directory || is_access_rule(path) ||
      free_directory_ == parent_path(path) || same_data(disk_state(entry).content, version.content))
    return "";
  bool is_free = true;
  const auto comes_first = [&](const std::string& rule) {
    if (is_coming(rule)) return true;
    if (!is_returning(rule)) return false;
    is_free = false;
    if (RULE(file_waits_only_for_its_writers_rule, !was_written_under(version, rule))) return false;
    return RULE(file_waits_for_returning_rule, awaits_return(rule, version));
  };
  std::string rule = find_rule_above(folder_.index, folder_.id, path, comes_first);
  if (rule.empty() && is_free) free_directory_ = parent_path(path);
  return rule;
}

void RuleWaits::on_changed(const std::string& path) {
  if (!is_access_rule(path)) return;
  free_directory_.reset();
  if (!returns_.contains(path) || is_returning(path)) return;
  returns_.erase(path);
  applier_.retries.expedite_all();
}

void RuleWaits::await(const std::string& rule) {
  if (awaited_.insert(rule).second) applier_.set_urgent(rule, true);
}

bool RuleWaits::holds_back(const Record& version, const PathEntry& entry) {
  const std::string rule = rule_for(version, entry);
  if (rule.empty()) return false;
  // The Backlog would hold up all deletions, and this wait can last until a server is back.
  if (!is_coming(rule)) {
    applier_.retries.add(version.path);
    return true;
  }
  applier_.backlog.defer();
  const bool fits = awaited_.size() < kMaxAwaitedRules || folder_.urgent.contains(version.path);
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
