#include "node/replica/history/run.h"

#include "protocol/arrival.h"
#include "protocol/control/control.h"
#include "protocol/rule.h"

namespace syncline::core {

namespace {

using Action = HistoryOrder::What;

constexpr std::size_t kVersionsPerTick = 256;
// The run pauses while more restored versions than this have yet to reach the disk, because a new
// upload may have to wait behind them.
constexpr std::size_t kMaxUnapplied = 128;
// How often the run waits to catch up with the same reconnecting member. Without a limit, a
// flapping connection would stall it.
constexpr unsigned kMaxAwaitedLinkUps = 10;
// How long to wait for a member's answer. A run that changes files waits long enough for the member
// to restart.
constexpr std::uint64_t kReadTimeoutMs = kRequestTimeoutMs, kWriteTimeoutMs = 60'000;

// Returns the time from which the order considers versions. A reject, which undoes a mass change
// (one server's deletion or rewriting of many files), starts a little before the period of the
// *alarm* that has reported the change. The alarm begins with the first destroyed file, but
// ransomware may have created a file just before, such as a.jpg.locked. See also Timeline::burst().
std::uint64_t lead_start_ms(const HistoryOrder& order) {
  constexpr std::uint64_t kLeadMs = 2'000;
  // Sites fail without their empty cache directories, which may have gone before the first file.
  constexpr std::uint64_t kDirectoryLeadMs = 1'000;
  if (order.what == Action::undelete) return order.at_ms - std::min(order.at_ms, kDirectoryLeadMs);
  return order.at_ms - (order.what == Action::reject ? std::min(order.at_ms, kLeadMs) : 0);
}

// True if a reject should treat the version as a new file of the mass change: it was created just
// before the alarm, and there are no destroyed contents to restore. `is_lost` says that no member
// has its contents.
bool leads_burst(const HistoryOrder& order, const FoundVersion& version, bool is_lost) {
  const Content& content = version.record.content;
  if (order.what != Action::reject || version.from_ms <= lead_start_ms(order) ||
      version.from_ms > order.at_ms || content.kind == Kind::directory)
    return false;
  const bool was_unfinished =
      content.kind == Kind::file && content.size == 0 && version.replaced_by == Kind::file;
  return version.is_live() || was_unfinished || is_lost;
}

bool is_newer_file(const HistoryOrder& order, const FoundVersion& version) {
  return version.is_live() && version.from_ms > lead_start_ms(order) &&
         version.record.content.kind != Kind::directory;
}

HistoryQuery query_of(const HistoryOrder& order) {
  return {.folder = order.folder,
          .path = order.path,
          .subtree = order.what != Action::list && order.what != Action::version,
          .period = {lead_start_ms(order), order.what == Action::rewind ? order.at_ms : kNever},
          .after = order.after};
}

}  // namespace

Run::Run(FolderHistory& history, const Peers& peers, Requests& requests, Survey::Ask ask,
         HistoryOrder what, Hlc began, bool resumed)
    : order(std::move(what)),
      survey(history.folder, peers, query_of(order), ask,
             order.writes() ? kWriteTimeoutMs : kReadTimeoutMs, resumed),
      pacer(history.folder, peers, requests),
      history_(history),
      restorer_(history, order, began, view_, pacer),
      protector_(history.folder, peers, survey, ask, order, restorer_),
      await_until_ms_(history.folder.now_ms() + kRequestTimeoutMs) {
  view_.order = order;
  view_.began = began;
  survey.limit_to(order.targets);
  if (order.what == Action::past || order.what == Action::undelete)
    survey.live = Survey::Live::none;
  if (order.what == Action::check) survey.live = Survey::Live::with_tombstones;
  for (const auto& [node, peer] : peers) awaited_.merge(peer.vector);
  if (selection_.has_patterns() && order.what != Action::check)
    renamed_.emplace(history.folder, peers, std::move(ask), order.at_ms,
                     order.writes() ? kWriteTimeoutMs : kReadTimeoutMs, resumed);
  if (order.what == Action::protect) {
    const Record file{.folder = order.folder, .path = order.path, .content = {.kind = Kind::file}};
    ended_.emplace(order.path, FoundVersion{{file, order.at_ms, order.at_ms, {}, Kind::file}});
    is_drained_ = true;
  }
  if (!selection_.problem().empty())
    end(Error{Error::Code::invalid, "bad pattern: " + selection_.problem()});
}

void Run::on_link_up(const Peer& peer) {
  survey.on_link_up(peer.node);
  protector_.on_link_up(peer.node);
  if (renamed_) renamed_->survey.on_link_up(peer.node);
  if (++link_ups_[peer.node] > kMaxAwaitedLinkUps) return;
  awaited_.merge(peer.vector);
  await_until_ms_ = history_.folder.now_ms() + kWriteTimeoutMs;
}

// Returns false while the run has to wait. In particular, this node must catch up first, because
// the run would not undo a change that has not arrived yet.
bool Run::may_go_on() {
  const FolderScope& folder = history_.folder;
  if (order.lists()) return true;
  return (folder.scanned || order.dry_run) && !(order.lists_all && view_.has_many_lines()) &&
         (folder.index.vector().covers(awaited_) || folder.now_ms() >= await_until_ms_) &&
         restorer_.poll_unapplied() <= kMaxUnapplied;
}

void Run::tick() {
  has_more_ = false;
  if (view_.over || (!surveyed_ && !pacer.begin_batch()) || !may_go_on()) return;
  if (renamed_ && !renamed_->read_some()) return void(has_more_ = renamed_->has_local_work());
  take_slice();
  history_.folder.ledger.log.sign_deferred();
}

// Gives the Restorer the path that has ended. Returns false while its protection is looked up.
bool Run::hand_over() {
  if (!ended_) return true;
  auto& [path, version] = *ended_;
  if (version && !protector_.protect(*version)) return false;
  if (version && order.what != Action::protect) restorer_.restore(*std::move(version));
  restorer_.pass(path);
  ended_.reset();
  return true;
}

// Returns false if the run has to wait, or has ended.
bool Run::take_step() {
  if (!hand_over()) {
    has_more_ = protector_.has_local_work();
    return false;
  }
  if (is_drained_) {
    end_survey();
    return true;
  }
  if (!survey.fill()) {
    has_more_ = survey.has_local_work();
    return false;
  }
  if (!std::exchange(checked_reach_, true) && !check_reach()) return false;
  auto version = survey.next();
  is_drained_ = !version;
  view_.examined += version.has_value();
  if (!version) {
    end_path();
  } else if (order.lists()) {
    list(*std::move(version));
  } else if (order.what != Action::check) {
    consider(*std::move(version));
  } else if (selection_.has(*version) && !history_.retention.is_cached(*version)) {
    // Such a folder is skipped if the request covers several, but its files may be damaged, too.
    const bool is_too_young = order.writer.is_zero() && order.at_ms < view_.since_ms;
    if (is_too_young && version->is_live() && version->record.content.kind == Kind::file)
      view_.add_unverified(version->record.path, "the history does not reach back that far");
    else
      gaps_.take(*version, is_checked(version->record));
  }
  return true;
}

void Run::take_slice() {
  for (std::size_t n = 0;
       n < kVersionsPerTick && !pacer.is_batch_full() && !surveyed_ && !view_.over; ++n) {
    if (!take_step()) return;
  }
  has_more_ = !surveyed_;
  if (!surveyed_ || view_.over || restorer_.poll_unapplied() > 0) return;
  // Ending the alarm makes this node apply the changes that it has blocked because of the alarm, so
  // end it only if everything was restored. A later reject leaves alone what comes after that end,
  // so the writer must also have published all of its damage.
  if (order.what == Action::reject && order.writes() && view_.failed == 0 &&
      !survey.may_have_more(order.writer))
    history_.book.decide(order.writer, false);
  end();
}

bool Run::check_reach() {
  view_.since_ms = survey.since_ms();
  const bool lacks_history = !view_.since_ms && !order.lists();
  if (lacks_history && history_.folder.env.disposable.contains(order.folder))
    end(Error{Error::Code::refused, "a disposable folder keeps no history"});
  else if (lacks_history)
    end(Error{Error::Code::refused,
              "no server keeps a history; for the future, run: syncline config set days 7"});
  else if (order.what == Action::rewind && order.at_ms < *view_.since_ms)
    end(Error{
        .code = Error::Code::refused,
        .message = "the history does not reach back that far; the earliest time that works is",
        .time_ms = *view_.since_ms});
  if ((order.what == Action::rewind && order.targets.empty()) || order.what == Action::reject)
    check_ignore_rules();
  return !view_.over;
}

// Warns if the ignore rules have changed since the target time. A new rule can hide changes from
// the rewind, because a server replicates the changes of ignored paths only after the rule is
// removed.
void Run::check_ignore_rules() {
  const PathEntry rules = history_.folder.get(kIgnoreFile);
  if (!exists(rules) || rules.live->cause == Cause::restore || rules.live->content.size == 0 ||
      arrival_ms(*rules.live, history_.folder.env.now.wall_ms) <= order.at_ms ||
      order.path == kIgnoreFile)
    return;
  for (const HistoryRow& row : history_.store.table.list(kIgnoreFile, false, "", kPageEntries)) {
    if (Period{order.at_ms, order.at_ms}.overlaps(row) &&
        same_bytes(row.record.content, rules.live->content))
      return;
  }
  view_.has_newer_rules = true;
  view_.add_unverified(rules.live->path, "newer ignore rules may hide changes");
}

void Run::list(FoundVersion version) {
  auto& versions = view_.versions;
  if (version.record.content.kind == Kind::deleted) return;
  // Our current version can appear a second time as a past one, from a peer that already has its
  // successor.
  if (!versions.empty() && versions.front().record.dot == version.record.dot) return;
  view_.more = versions.size() == limits::history_listed;
  if (view_.more) {
    end();
  } else {
    versions.push_back(std::move(version));
  }
}

void Run::consider(FoundVersion version) {
  Record& record = version.record;
  if (record.path != path_) end_path();
  path_ = record.path;
  if (order.what == Action::reject) rejection_.note(version);
  if (order.what == Action::reject && version.until_ms <= order.at_ms) {
    // A reject never restores a version that was replaced before the mass change. But such a
    // version shows that the path is not new, so move the start of the chosen version back.
    if (choice_ && choice_->from_ms <= order.at_ms && record.content.kind != Kind::deleted)
      choice_->from_ms =
          std::min(choice_->from_ms, rejection_.is_writer(record.dot.actor) ? version.from_ms : 0);
    return;
  }
  // Several versions of a path can qualify, for example both sides of a conflict. Keep only the
  // best.
  if (RULE(rewind_picks_one_version, !prefers(version))) return;
  // A file that was written after the target time is taken not to have existed then. If an older
  // version of the path follows, it replaces this choice.
  const bool is_new = version.from_ms > order.at_ms && record.content.kind != Kind::directory;
  if (is_new && (order.what == Action::rewind || order.what == Action::reject) &&
      (version.is_live() || (order.what == Action::reject && order.remove_new &&
                             rejection_.is_writer(record.dot.actor))))
    record.content = {};
  choice_ = std::move(version);
}

// A web shell may hide in a cache. If the script is the application's own, it is generated again.
bool Run::removes_from_cache(const FoundVersion& version) const {
  return order.remove_new && is_newer_file(order, version) && may_be_run(version.record.path) &&
         (order.what == Action::rewind || rejection_.is_writer(version.record.dot.actor));
}

// Returns whether the version is a better choice than the newer ones of its path.
bool Run::prefers(const FoundVersion& version) {
  const Record& record = version.record;
  if (!selection_.has(version)) return false;
  if (RULE(rewind_leaves_caches_alone,
           history_.retention.is_cached(version) && !removes_from_cache(version))) {
    const bool is_newer = is_newer_file(order, version);
    view_.cached += is_newer;
    if (is_newer && may_be_run(record.path) && view_.cached_scripts.size() < limits::history_listed)
      view_.cached_scripts.push_back(record.path);
    return false;
  }
  // If several past versions were current at the target time, take the one that would win a
  // conflict between them.
  if (order.what == Action::rewind)
    return !choice_ || choice_->is_live() || newer(record, choice_->record);
  if (order.what == Action::reject) return rejection_.prefers(version, choice_);
  if (record.content.kind == Kind::deleted) return false;
  if (order.what == Action::version) {
    if (!conflict_id(record).starts_with(order.match)) return false;
    if (choice_ && choice_->record.dot != record.dot)
      end(Error{Error::Code::invalid, "several versions match this ID; give more digits"});
    return true;
  }
  return undeletes(version);
}

// A file that an earlier restore has brought back is chosen again, so that a repeated command finds
// it, and checks that it has reached all servers.
bool Run::undeletes(const FoundVersion& version) const {
  const Content& content = version.record.content;
  if (version.until_ms <= order.at_ms && content.kind != Kind::directory) return false;
  const bool has_filter = order.until_ms != kNever || !order.writer.is_zero();
  const bool fits = version.replaced_by == Kind::deleted && version.until_ms <= order.until_ms &&
                    (order.writer.is_zero() || rejection_.is_writer(version.replaced_on));
  const PathEntry& entry = history_.folder.peek(version.record.path);
  // An order with an end but no start is for a directory's last removal up to then, which counts
  // even if an upload has made the directory again.
  if (order.at_ms == 0 && order.until_ms != kNever && version.record.path == order.path &&
      content.kind == Kind::directory && live_kind(entry) == Kind::directory)
    return !choice_ && fits;
  if (exists(entry))
    return !choice_ && fits && entry.live->content == content &&
           (entry.live->cause == Cause::restore || entry.live->cause == Cause::revival);
  return choice_ ? !choice_->is_restorable() : fits || !has_filter;
}

// A reject can go back further than the history. The versions that other servers have replaced
// since then have expired as usual, and the reject does not need them.
bool Run::is_checked(const Record& change) const {
  const bool is_old_rejection = !order.writer.is_zero() && order.at_ms < view_.since_ms.value_or(0);
  if (RULE(old_rejection_checks_only_its_writer, is_old_rejection))
    return rejection_.is_writer(change.dot.actor) ||
           rejection_.is_writer(origin_of(change).dot.actor);
  return true;
}

// True if the path may have had a version at the target time that no member lists, because the
// history does not reach back that far, or an administrator has erased it.
bool Run::may_have_gap(const std::string& path) const {
  return survey.since_ms().value_or(kNever) > order.at_ms ||
         history_.purges.covers(
             {.record = {.path = path, .hlc = {UINT64_MAX}}, .until_ms = order.at_ms});
}

void Run::end_path() {
  if (order.what == Action::reject) rejection_.end_path(choice_);
  if (!path_.empty()) ended_.emplace(path_, take_choice());
}

bool Run::was_only_renamed(const FoundVersion& version) {
  return renamed_ && version.replaced_by == Kind::deleted && !version.is_live() &&
         selection_.has_by_pattern_only(version) &&
         !exists(history_.folder.peek(version.record.path)) && renamed_->contains(version);
}

// Returns the version that the current path has to be restored to, if any.
std::optional<FoundVersion> Run::take_choice() {
  if (!choice_) return std::nullopt;
  FoundVersion version = *std::exchange(choice_, std::nullopt);
  if (RULE(pattern_skips_renamed_file, was_only_renamed(version))) {
    ++view_.renamed;
    return std::nullopt;
  }
  const bool is_lost = !version.is_restorable() && survey.absent().empty() &&
                       history_.folder.path_with(version.record.content.hash).empty();
  if (leads_burst(order, version, is_lost) && rejection_.is_writer(version.record.dot.actor) &&
      version.from_ms > survey.since_ms().value_or(kNever))
    version.record.content = {};
  const bool existed = version.record.content.kind != Kind::deleted;
  if (order.what == Action::version) view_.versions = {version};
  selection_.note_choice(version, history_.folder.get(path_).live.value_or(Record{}).content);
  // The history is allowed to drop short-lived versions, and trying again would not bring this one
  // back. So it is not counted as a failure, which would keep the alarm open.
  if (order.what == Action::reject && is_lost && existed &&
      version.until_ms < version.from_ms + history_.store.policy.protect_after_seconds * 1000) {
    rejection_.spare(version.record, "it existed only briefly, and no server has kept its content");
    return std::nullopt;
  }
  if (version.is_live() && !existed && (order.what == Action::rewind || order.remove_new) &&
      may_have_gap(version.record.path)) {
    restorer_.report_failure(version.record.path,
                             "its history was purged, or is on a server that does not answer");
    return std::nullopt;
  }
  const bool is_needed = !version.is_live() || !existed || !order.as.empty() ||
                         !order.targets.empty() || order.what == Action::version;
  return is_needed ? std::optional(std::move(version)) : std::nullopt;
}

void Run::end_survey() {
  surveyed_ = true;
  restorer_.finish();
  gaps_.finish();
  for (const auto& [member, space] : survey.estimates()) restorer_.report_estimate(space);
  if (order.lists() || order.what == Action::check || order.what == Action::protect) return;
  if (order.what == Action::reject) rejection_.finish();
  selection_.finish(view_);
  for (std::size_t n = 0; view_.renamed > 0 && n < order.targets.size(); ++n) {
    if (std::string& miss = view_.targets[n].miss; !miss.empty() && selection_.has_patterns())
      miss += " (a pattern skips renamed files; to get a copy under an old name, give that path)";
  }
  if (order.targets.empty() && !view_.targets.front().miss.empty())
    end(Error{Error::Code::not_found, view_.targets.front().miss});
}

void Run::end(std::optional<Error> error) {
  view_.over = true;
  view_.error = std::move(error);
  view_.absent = survey.absent();
}

}  // namespace syncline::core
