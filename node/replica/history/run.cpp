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
  return order.at_ms - (order.what == Action::reject ? std::min(order.at_ms, kLeadMs) : 0);
}

// True if a reject should treat the version as a new file of the mass change: it was created just
// before the alarm, and there are no destroyed contents to restore. `is_lost` says that no member
// has its contents.
bool leads_burst(const HistoryOrder& order, const FoundVersion& version, bool is_lost) {
  const Content& content = version.record.content;
  if (version.from_ms <= lead_start_ms(order) || version.from_ms > order.at_ms ||
      content.kind == Kind::directory)
    return false;
  const bool was_unfinished =
      content.kind == Kind::file && content.size == 0 && version.replaced_by == Kind::file;
  return version.is_live() || was_unfinished || is_lost;
}

// True if the order applies only to the paths that match the pattern `order.match`.
bool has_pattern(const HistoryOrder& order) {
  const bool has_time = order.what == Action::rewind || order.what == Action::check;
  return order.what == Action::undelete || (has_time && !order.match.empty());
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
      survey(history.folder, peers, query_of(order), std::move(ask),
             order.writes() ? kWriteTimeoutMs : kReadTimeoutMs, resumed),
      pacer(history.folder, peers, requests),
      history_(history),
      restorer_(history, order, began, view_, pacer),
      pattern_(has_pattern(order) ? IgnoreRules::parse("- " + order.match) : IgnoreRules()),
      await_until_ms_(history.folder.now_ms() + kRequestTimeoutMs) {
  view_.order = order;
  if (order.what == Action::past) survey.live = Survey::Live::none;
  if (order.what == Action::check) survey.live = Survey::Live::with_tombstones;
  for (const auto& [node, peer] : peers) awaited_.merge(peer.vector);
  if (!pattern_.problems().empty())
    end(Error{Error::Code::invalid, "bad pattern: " + pattern_.problems().front().text});
}

void Run::on_link_up(const Peer& peer) {
  survey.on_link_up(peer.node);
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
  take_slice();
  history_.folder.ledger.log.sign_deferred();
}

void Run::take_slice() {
  for (std::size_t n = 0;
       n < kVersionsPerTick && !pacer.is_batch_full() && !surveyed_ && !view_.over; ++n) {
    if (!survey.fill()) return void(has_more_ = survey.has_local_work());
    if (!std::exchange(checked_reach_, true) && !check_reach()) return;
    if (auto version = survey.next()) {
      if (order.lists()) {
        list(*std::move(version));
      } else if (order.what == Action::check) {
        if (matches(version->record)) gaps_.take(*version, is_checked(version->record));
      } else {
        consider(*std::move(version));
      }
    } else {
      end_survey();
    }
  }
  has_more_ = !surveyed_;
  if (!surveyed_ || view_.over || restorer_.poll_unapplied() > 0) return;
  // Ending the alarm makes this node apply the changes that it has blocked because of the alarm, so
  // end it only if everything was restored.
  if (order.what == Action::reject && order.writes() && view_.failed == 0)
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
  if (order.what == Action::rewind || order.what == Action::reject) check_ignore_rules();
  return !view_.over;
}

// Warns if the ignore rules have changed since the target time. A new rule can hide changes from
// the rewind, because a server replicates the changes of ignored paths only after the rule is
// removed.
void Run::check_ignore_rules() {
  const PathEntry rules = history_.folder.get(kIgnoreFile);
  if (exists(rules) && rules.live->cause != Cause::restore &&
      arrival_ms(*rules.live, history_.folder.env.now.wall_ms) > order.at_ms)
    view_.add_unverified(rules.live->path,
                         "newer ignore rules may hide changes; remove them, and rewind again");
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
  if (choice_ && choice_->record.path != record.path) restore_choice();
  if (order.what == Action::reject && version.until_ms <= order.at_ms) {
    // A reject never restores a version that was replaced before the mass change. But such a
    // version shows that the path is not new, so move the start of the chosen version back.
    if (choice_ && choice_->from_ms <= order.at_ms && record.content.kind != Kind::deleted)
      choice_->from_ms =
          std::min(choice_->from_ms, is_writer(record.dot.actor) ? version.from_ms : 0);
    return;
  }
  // Several versions of a path can qualify, for example both sides of a conflict. Keep only the
  // best.
  if (RULE(rewind_picks_one_version, !prefers(version))) return;
  // A file that was written after the target time is taken not to have existed then. If an older
  // version of the path follows, it replaces this choice.
  const bool is_new = version.from_ms > order.at_ms && record.content.kind != Kind::directory;
  if (is_new && (order.what == Action::rewind || order.what == Action::reject) &&
      (version.is_live() ||
       (order.what == Action::reject && order.remove_new && is_writer(record.dot.actor))))
    record.content = {};
  choice_ = std::move(version);
}

bool Run::matches(const Record& record) const {
  return !has_pattern(order) ||
         pattern_.ignores(record.path, record.content.kind == Kind::directory);
}

// Returns whether the version is a better choice than the newer ones of its path.
bool Run::prefers(const FoundVersion& version) {
  const Record& record = version.record;
  const FolderScope& folder = history_.folder;
  if (!matches(record)) return false;
  // If several past versions were current at the target time, take the one that would win a
  // conflict between them.
  if (order.what == Action::rewind)
    return !choice_ || choice_->is_live() || newer(record, choice_->record);
  if (order.what == Action::reject && !version.is_live()) return rejects_successor(version);
  if (order.what == Action::reject)
    return is_writer(record.dot.actor) && record.cause != Cause::restore;
  if (record.content.kind == Kind::deleted) return false;
  if (order.what == Action::version) {
    if (!conflict_id(record).starts_with(order.match)) return false;
    if (choice_ && choice_->record.dot != record.dot)
      end(Error{Error::Code::invalid, "several versions match this ID; give more digits"});
    return true;
  }
  return !exists(folder.peek(record.path)) && (!choice_ || !choice_->is_restorable());
}

bool Run::is_writer(const ActorId& actor) const {
  return history_.folder.ledger.members.node_of(actor) == order.writer;
}

// A reject can go back further than the history. The versions that other servers have replaced
// since then have expired as usual, and the reject does not need them.
bool Run::is_checked(const Record& change) const {
  const bool is_old_rejection = !order.writer.is_zero() && order.at_ms < view_.since_ms.value_or(0);
  if (RULE(old_rejection_checks_only_its_writer, is_old_rejection))
    return is_writer(change.dot.actor) || is_writer(origin_of(change).dot.actor);
  return true;
}

// True if the reject should undo the change that replaced `version`. It goes back through the
// changes of the rejected server, but not past a restore, or a change by another server. A chmod or
// a touch by another server does not stop it, because that leaves the rejected contents in place.
bool Run::rejects_successor(const FoundVersion& version) {
  const Record& record = version.record;
  using State = Trail::State;
  bool by_writer = is_writer(version.replaced_on);
  if (trail_.path != record.path) {
    trail_ = {record.path, history_.folder.get(record.path).live};
    by_writer &= !trail_.successor || is_writer(trail_.successor->dot.actor);
  }
  const auto successor = std::exchange(trail_.successor, record);
  if (successor && successor->cause == Cause::restore) trail_.state = State::closed;
  const bool was_touched =
      successor && same_bytes(record.content, successor->content) && record.dot != successor->dot;
  if (trail_.state == State::open && !by_writer && !was_touched) trail_.state = State::foreign;
  if (record.content.kind == Kind::deleted) {
    // The artificial tombstone that the history records for the time before a directory's creation
    // has no timestamp, and so is visited last. It must not displace a version that existed at the
    // target time.
    const bool was_there = choice_ && !choice_->is_live() && choice_->from_ms <= order.at_ms;
    return order.remove_new && trail_.state == State::open && by_writer && !was_there;
  }
  if (trail_.state == State::foreign && is_writer(version.replaced_on))
    spare(record, "another server has changed it since");
  if (trail_.state != State::open || !by_writer) return false;
  // For a file that the rejected server uploaded during the mass change, do not go back to a
  // version that is still empty, or whose contents never reached a peer.
  const bool is_upload = version.from_ms > order.at_ms && is_writer(record.dot.actor) &&
                         record.content.kind == Kind::file;
  return !is_upload || order.remove_new || (record.content.size > 0 && version.is_restorable());
}

// Reports, once for each path, that a version which the rejected server replaced will not be
// restored.
void Run::spare(const Record& version, const char* why) {
  const Content live = history_.folder.get(version.path).live.value_or(Record{}).content;
  if (version.content.kind == Kind::directory || same_bytes(version.content, live)) return;
  trail_.state = Trail::State::closed;
  ++view_.spared;
  if (view_.spared_paths.size() < limits::history_listed)
    view_.spared_paths.push_back({version.path, why});
}

// True if the path may have had a version at the target time that no member lists, because the
// history does not reach back that far, or an administrator has erased it.
bool Run::may_have_gap(const std::string& path) const {
  return survey.since_ms().value_or(kNever) > order.at_ms ||
         history_.purges.covers(
             {.record = {.path = path, .hlc = {UINT64_MAX}}, .until_ms = order.at_ms});
}

void Run::restore_choice() {
  FoundVersion version = *std::exchange(choice_, std::nullopt);
  const bool is_lost = !version.is_restorable() && survey.absent().empty() &&
                       history_.folder.path_with(version.record.content.hash).empty();
  if (leads_burst(order, version, is_lost) && is_writer(version.record.dot.actor) &&
      version.from_ms > survey.since_ms().value_or(kNever))
    version.record.content = {};
  const bool existed = version.record.content.kind != Kind::deleted;
  found_any_ = true;
  // The history is allowed to drop short-lived versions, and trying again would not bring this one
  // back. So it is not counted as a failure, which would keep the alarm open.
  if (order.what == Action::reject && is_lost && existed &&
      version.until_ms < version.from_ms + history_.store.policy.protect_after_seconds * 1000)
    return spare(version.record, "it existed only briefly, and no server has kept its content");
  if (version.is_live() && !existed && (order.what == Action::rewind || order.remove_new) &&
      may_have_gap(version.record.path))
    return restorer_.report_failure(
        version.record.path, "its history was purged, or is on a server that does not answer");
  if (!version.is_live() || !existed || !order.as.empty()) restorer_.restore(std::move(version));
}

void Run::end_survey() {
  surveyed_ = true;
  if (choice_) restore_choice();
  restorer_.finish();
  gaps_.finish();
  for (const auto& [member, space] : survey.estimates()) restorer_.report_estimate(space);
  if (found_any_ || order.lists() || order.what == Action::check) return;
  if (order.what == Action::undelete)
    end(Error{Error::Code::not_found,
              "no deleted path in the history matches " + order.match +
                  "; to restore an earlier version of an existing file, add --at TIME"});
  else if (has_pattern(order))
    end(Error{Error::Code::not_found, "no path of that time matches " + order.match});
  else if (!order.path.empty())
    end(Error{Error::Code::not_found,
              "no server has such a version; see: syncline history " + shell_word(order.path)});
}

void Run::end(std::optional<Error> error) {
  view_.over = true;
  view_.error = std::move(error);
  view_.absent = survey.absent();
}

}  // namespace syncline::core
