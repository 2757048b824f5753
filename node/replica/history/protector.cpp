#include "node/replica/history/protector.h"

#include <fmt/format.h>

#include "node/replica/base/access_rules.h"
#include "protocol/arrival.h"
#include "protocol/former_directory.h"
#include "protocol/rule.h"

namespace syncline::core {

// Returns the version that was current when a file went at `at_ms`, or null. `rm -r` may have
// removed it just before that file.
static const FoundVersion* current_at(const std::vector<FoundVersion>& past, std::uint64_t at_ms) {
  const Period moment{at_ms - std::min(at_ms, Bursts::kPauseMs), at_ms};
  const auto found = std::ranges::find_if(past, [&](const FoundVersion& version) {
    return version.record.content.kind != Kind::deleted && moment.overlaps(version);
  });
  return found == past.end() ? nullptr : &*found;
}

static bool admits_others(const Content& directory) { return (directory.mode & 0001) != 0; }

// Returns in which way the directory lets more users read its files than it did, or "".
static std::string widening_of(const Content& then, const Content& now) {
  if ((now.mode & ~then.mode & 0055) != 0)
    return fmt::format("has mode {:o} now, but had mode {:o}", now.mode, then.mode);
  const bool is_given_away = !admits_others(then) && now.metadata != then.metadata;
  return is_given_away ? "has another owner or other permissions than it had" : "";
}

Protector::Level Protector::level_of(std::string directory) const {
  Level level{std::move(directory)};
  if (!order_.as.empty() && !is_below(order_.as, level.directory))
    level.place = is_at_or_below(level.directory, order_.path) ? Place::copied : Place::left;
  level.live = folder_.get(level.directory).live;
  level.is_settled = level.directory.empty() || level.place == Place::copied;
  find_rule_in(folder_.index, folder_.id, level.directory, [&](const std::string& rule) {
    if (folder_.peek(rule).live) level.rules.push_back(rule);
    return false;
  });
  return level;
}

// An archive keeps versions for longer than the index keeps tombstones.
void Protector::add_collected_rules(Level& level) const {
  if (std::exchange(level.has_old_rules, true)) return;
  for (const std::string_view name : kUsualRuleNames) {
    std::string rule = (level.directory.empty() ? "" : level.directory + '/').append(name);
    if (!folder_.peek(rule).live) level.rules.push_back(std::move(rule));
  }
}

void Protector::enter(const std::string& path) {
  while (!levels_.empty() && !is_below(path, levels_.back().directory)) levels_.pop_back();
  if (levels_.empty()) levels_.push_back(level_of(""));
  for (auto slash = path.find('/', levels_.back().directory.size() + 1); slash != path.npos;
       slash = path.find('/', slash + 1))
    levels_.push_back(level_of(path.substr(0, slash)));
}

// Returns null until the members have answered.
const Protector::Past* Protector::past_of(Level& level, const std::string& path) {
  if (const auto known = level.pasts.find(path); known != level.pasts.end()) return &known->second;
  if (!survey_ || surveyed_ != path) {
    survey_.emplace(folder_, peers_, HistoryQuery{.folder = folder_.id, .path = path}, ask_,
                    kRequestTimeoutMs, false);
    survey_->leave_out(run_.absent());
    survey_->leave_out(silent_);
    surveyed_ = path;
    found_.clear();
  }
  for (;;) {
    if (!survey_->fill()) return nullptr;
    auto version = survey_->next();
    if (!version || found_.size() == limits::history_listed) break;
    found_.push_back(*std::move(version));
  }
  silent_ = survey_->absent();
  survey_.reset();
  return &level.pasts.emplace(path, std::exchange(found_, {})).first->second;
}

void Protector::on_link_up(const NodeId& member) {
  if (survey_) survey_->on_link_up(member);
}

// True if the predicate holds for a directory that is above the copy, but not above the original.
template <class Predicate>
bool Protector::any_directory_of_copy(Predicate holds) const {
  for (auto above = parent_path(order_.as); !is_below(order_.path, above) && !above.empty();
       above = parent_path(above)) {
    if (holds(above)) return true;
  }
  return false;
}

bool Protector::check_directory(Level& level, std::uint64_t at_ms) {
  if (level.is_settled) return true;
  const auto now = level.live.and_then(last_directory);
  // A tombstone and a revival have the attributes that the directory had when it was removed.
  const bool was_removed =
      now && (level.live->content.kind != Kind::directory || level.live->cause == Cause::revival);
  const FoundVersion* past = nullptr;
  if (!now || arrival_ms(*level.live, folder_.env.now.wall_ms) >=
                  at_ms + (was_removed ? Bursts::kPauseMs : 0)) {
    const Past* versions = past_of(level, level.directory);
    if (!versions) return false;
    past = current_at(*versions, at_ms);
  }
  const auto then = past ? last_directory(past->record) : now;
  if (!then) return true;
  std::string why;
  if (level.place == Place::left) {
    const auto is_closed = [this](std::string_view path) {
      const auto directory = folder_.peek(path).live.and_then(last_directory);
      return directory && !admits_others(*directory);
    };
    if (!admits_others(*then) && !any_directory_of_copy(is_closed))
      why = fmt::format("has mode {:o}, which does not protect the copy", then->mode);
  } else if (now) {
    why = widening_of(*then, *now);
  } else if (!exists(folder_.peek(level.directory))) {
    level.is_settled = restorer_.restore_ahead(*past).empty();
  }
  if (why.empty()) return true;
  restorer_.report_exposure(level.directory + '/', std::move(why));
  level.is_settled = true;
  return true;
}

// Returns false if the file has not been under the rule, which may still matter for another file.
bool Protector::settle_rule(const Level& level, const std::string& rule, const Past& past,
                            std::uint64_t at_ms) {
  const PathEntry entry = folder_.get(rule);
  const FoundVersion* version = current_at(past, at_ms);
  const std::uint64_t changed_ms =
      entry.live ? arrival_ms(*entry.live, folder_.env.now.wall_ms) : 0;
  if (!version && !(past.empty() && changed_ms + Bursts::kPauseMs > at_ms)) return false;
  if (level.place == Place::left) {
    // Most rules deny nothing, so only one with the same bytes can take its place.
    const auto is_same = [&](const std::string& path) {
      const PathEntry& other = folder_.peek(path);
      return exists(other) && version && same_bytes(other.live->content, version->record.content);
    };
    const auto has_rule = [&](std::string_view directory) {
      return !find_rule_in(folder_.index, folder_.id, directory, is_same).empty();
    };
    if (!any_directory_of_copy(has_rule))
      restorer_.report_exposure(rule, "does not protect the copy");
    return true;
  }
  if (level.place == Place::shared && exists(entry)) {
    const bool has_gone =
        version && !version->is_live() &&
        (version->replaced_by == Kind::deleted || version->until_ms < at_ms + Bursts::kPauseMs);
    if (!has_gone || same_bytes(version->record.content, entry.live->content)) return false;
    // A rewind itself reverts the rules in its path.
    const bool is_reverted =
        order_.as.empty() && is_at_or_below(rule, order_.path) &&
        (order_.what == HistoryOrder::What::rewind || order_.what == HistoryOrder::What::reject);
    if (RULE(new_rule_may_be_weaker, !is_reverted))
      restorer_.report_exposure(rule, "has been made anew since, with other contents");
    return true;
  }
  const bool directory_stayed =
      level.directory.empty() || (level.live && (level.live->content.kind == Kind::directory ||
                                                 arrival_ms(*level.live, folder_.env.now.wall_ms) >=
                                                     changed_ms + Bursts::kPauseMs));
  const bool is_deliberate =
      has_tombstone(entry) && !went_with_directory(*entry.live) && directory_stayed;
  const bool was_lifted = is_deliberate && changed_ms >= at_ms + Bursts::kPauseMs;
  // Only a rule that went right after the file counts as a part of the same removal.
  const bool needs_consent = was_lifted || (is_deliberate && changed_ms < at_ms);
  const bool is_reject = order_.what == HistoryOrder::What::reject;
  if (version && (is_reject || order_.what == HistoryOrder::What::rewind)) {
    // A rule that was written since may be a part of the damage that is being undone.
    if (const FoundVersion* wanted = current_at(past, order_.at_ms))
      version = wanted;
    else if (is_reject || order_.remove_new || was_lifted)
      return true;
  }
  std::string why = "no server that answered has its content";
  if (version) {
    FoundVersion copy = *version;
    if (level.place == Place::copied)
      copy.record.path = order_.as + rule.substr(order_.path.size());
    why = restorer_.restore_ahead(copy, needs_consent && level.place == Place::shared);
  }
  if (!why.empty()) restorer_.report_exposure(rule, "cannot come back, because " + why);
  return true;
}

// `path` is the returning file, which may be one of the rules.
bool Protector::check_rules(Level& level, const std::string& path, std::uint64_t at_ms) {
  if (at_ms + kTombstoneMs < folder_.env.now.wall_ms) add_collected_rules(level);
  for (auto rule = level.rules.begin(); rule != level.rules.end();) {
    const PathEntry& entry = folder_.peek(*rule);
    const bool is_unchanged = level.place == Place::shared && exists(entry) &&
                              arrival_ms(*entry.live, folder_.env.now.wall_ms) < at_ms;
    const bool is_skipped = *rule == path || is_unchanged;
    const Past* past = is_skipped ? nullptr : past_of(level, *rule);
    if (!past && !is_skipped) return false;
    rule = past && settle_rule(level, *rule, *past, at_ms) ? level.rules.erase(rule) : rule + 1;
  }
  return true;
}

bool Protector::protect(const FoundVersion& version) {
  const Record& record = version.record;
  if (record.content.kind == Kind::deleted || record.path == kRootPath ||
      !is_canonical_path(record.path) || folder_.policy.ignores(record.path, record.content.kind))
    return true;
  const bool is_directory = record.content.kind == Kind::directory;
  const PathEntry entry = folder_.get(record.path);
  const bool has_gone =
      !version.is_live() && (!exists(entry) || version.replaced_by == Kind::deleted);
  const bool returns = has_gone && (!exists(entry) || entry.live->content != record.content);
  enter(record.path);
  // The copy of a file that still exists needs the protection which that file has now.
  const std::uint64_t at_ms =
      has_gone ? std::max(version.from_ms, version.until_ms) : folder_.env.now.wall_ms;
  if (RULE(returning_file_is_protected_first, returns || !order_.as.empty())) {
    for (Level& level : levels_) {
      if (!check_directory(level, at_ms) || !check_rules(level, record.path, at_ms)) return false;
    }
  }
  // The plan itself says which attributes this directory gets.
  if (is_directory) levels_.emplace_back(level_of(record.path)).is_settled = true;
  return true;
}

}  // namespace syncline::core
