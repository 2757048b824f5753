#include "node/replica/mass_change/mass_change_guard.h"

#include "protocol/arrival.h"
#include "protocol/rule.h"

namespace syncline::core {

// An alarm's corrected counts are published only when they have been stable for this long, so that
// a mass change in progress is not reported again and again.
constexpr std::uint64_t kCountSettlesMs = 2'000;
// The old names of a moved directory can arrive before the new ones, above all at a node that is
// catching up. So deletions raise an alarm only when no new name has come for kNewNamesMs, and the
// node has caught up or has tried that for kMaxSuspicionMs.
constexpr std::uint64_t kNewNamesMs = 2'000, kMaxSuspicionMs = 60'000;

// A mass change is over once its writer has changed fewer than so many files in so much time.
constexpr std::uint64_t kCalmFiles = 10, kCalmMs = 5'000;

// A Census reads the whole history, so the pause after it grows with the number of versions. That
// pause is divided by the urgency, so that a trickle of changes costs next to nothing.
constexpr std::uint64_t kMinCensusPauseMs = 500, kCensusPauseMsPerVersion = 5, kMaxUrgency = 100;
// A count is outdated at once while the damage goes on, so it is hardly urgent then.
constexpr std::uint64_t kUrgencyDuringDamage = 10;

MassChangeGuard::MassChangeGuard(FolderScope& folder, HistoryStore& store, AlarmBook& book,
                                 Retention& retention)
    : folder_(folder), store_(store), book_(book), retention_(retention) {
  load();
}

// Returns the node whose DamageMeter the version counts for, or zero if it does not count. Changes
// shortly after an approval do not count, because the approved program may still be running.
NodeId MassChangeGuard::writer_to_watch(const Record& version, std::uint64_t at_ms) {
  if (store_.policy.mass_change == MassChangeMode::off || version.cause == Cause::restore ||
      version.cause == Cause::repeat)
    return {};
  const NodeId writer = folder_.ledger.members.node_of(author_of(version).actor);
  const auto [judged, approves] = book_.last_verdict(writer);
  const bool is_judged = at_ms <= judged.last_ms + (approves ? DamageMeter::kWindowMs : 0);
  // A change that a rejection has undone does not get here, because it loses against the restored
  // version. So this one was still waiting at its writer, and nobody has undone it.
  const bool has_escaped =
      RULE(late_change_escapes_rejection, is_judged && !approves && at_ms > judged.first_ms);
  return writer == folder_.env.options.self || (is_judged && !has_escaped) ? NodeId{} : writer;
}

MassChangeGuard::Aftermath& MassChangeGuard::aftermath_of(const NodeId& writer) {
  Aftermath& aftermath = aftermaths_[writer];
  if (aftermath.latest_ms.empty()) aftermath.latest_ms = {book_.own(writer).period.last_ms};
  return aftermath;
}

// True if a change of that time is no part of the mass change that this node has reported.
bool MassChangeGuard::follows_mass_change(const NodeId& writer, std::uint64_t at_ms) {
  return RULE(
      meter_goes_on_during_alarm,
      book_.own(writer).is_mass && at_ms > aftermath_of(writer).latest_ms.front() + kCalmMs);
}

// Returns null if a change of that time needs no measuring.
DamageMeter* MassChangeGuard::meter_for(const NodeId& writer, std::uint64_t at_ms) {
  if (writer.is_zero()) return nullptr;
  if (follows_mass_change(writer, at_ms)) return &aftermath_of(writer).meter;
  const MassChange own = book_.own(writer);
  // Once the alarm is open, only a change that is dated before its start counts, because that may
  // move the start back. Changes arrive out of order, since the writer reads several paths at once.
  // Without this, a rejection or a rewind to the alarm's time would miss such a change.
  // Without a history no Census can correct the alarm's counts, so the meter goes on.
  const bool counts = !own.is_mass || RULE(meter_counts_without_history, store_.policy.days == 0) ||
                      RULE(late_change_moves_alarm, at_ms <= own.period.first_ms);
  return counts ? &meters_[writer] : nullptr;
}

// Whoever cleans up after a break-in deletes such files, and that is no further attack.
bool MassChangeGuard::was_added_during_alarm(const PastVersion& past) const {
  constexpr std::size_t kVersionsSearched = 16;
  const NodeId author = folder_.ledger.members.node_of(author_of(past.record).actor);
  const auto alarm = std::ranges::find(book_.open(), author, &MassChange::writer);
  if (alarm == book_.open().end() || past.from_ms <= alarm->period.first_ms) return false;
  return std::ranges::none_of(store_.table.list(past.record.path, false, "", kVersionsSearched),
                              [&](const HistoryRow& row) {
                                return row.from_ms <= alarm->period.first_ms &&
                                       row.record.content.kind == Kind::file;
                              });
}

// A further mass change leaves the alarm's period alone, because a reject takes its pace from that.
void MassChangeGuard::report_mass_change(const NodeId& writer, const MassChange& change) {
  MassChange own = book_.own(writer);
  const bool is_repeat = follows_mass_change(writer, change.period.last_ms);
  if (is_repeat || !own.is_mass) aftermaths_[writer] = {{change.period.last_ms}};
  if (is_repeat)
    ++own.repeats;
  else
    own.merge(change);
  report(own);
}

// A restore may end an alarm. Otherwise only the files from before an alarm change its counts.
void MassChangeGuard::raise_urgency(const PastVersion& past, const Record& successor) {
  if (successor.cause == Cause::restore) urgency_ = kMaxUrgency;
  if (past.record.content.kind != Kind::file) return;
  for (const MassChange& alarm : book_.open()) {
    if (past.from_ms > alarm.period.first_ms) continue;
    ++urgency_;
    if (successor.cause != Cause::restore) calm_at_ms_ = folder_.now_ms() + kMinCensusPauseMs;
  }
}

void MassChangeGuard::on_replaced(const PastVersion& past, const Record& successor,
                                  std::uint64_t folder_bytes) {
  raise_urgency(past, successor);
  const Content& content = past.record.content;
  const bool is_upload = !needs_bytes(content) && successor.content.kind == Kind::file;
  if (content.kind == Kind::deleted || is_upload) return;
  if (census_ && past.record.cause == Cause::restore && successor.cause != Cause::restore)
    census_->on_damage(folder_.ledger.members.node_of(successor.dot.actor));
  const NodeId writer = writer_to_watch(successor, past.until_ms);
  const bool deletes = successor.content.kind == Kind::deleted;
  if (writer.is_zero() || same_data(content, successor.content) ||
      RULE(cleanup_is_no_mass_change, deletes && was_added_during_alarm(past)))
    return;
  const MassChange own = book_.own(writer);
  const bool is_new = !own.is_mass || follows_mass_change(writer, past.until_ms);
  DamageMeter* meter = meter_for(writer, past.until_ms);
  if (!is_new && past.until_ms >= aftermath_of(writer).latest_ms.front()) {
    std::deque<std::uint64_t>& latest_ms = aftermath_of(writer).latest_ms;
    latest_ms.insert(std::ranges::upper_bound(latest_ms, past.until_ms), past.until_ms);
    if (latest_ms.size() > kCalmFiles) latest_ms.pop_front();
  }
  if (!meter) return;
  meter->add(past.until_ms, past.record, successor.content, folder_bytes);
  const auto change = meter->judge(store_.policy, store_.space.quota());
  if (own.is_mass && store_.policy.days == 0) {  // the alarm's counts come from the first meter
    if (is_new) meters_[writer].add(past.until_ms, past.record, successor.content, folder_bytes);
    publish_ms_ = std::min(publish_ms_, folder_.now_ms() + kCountSettlesMs);
  }
  if (!change || (!is_new && change->period.first_ms >= own.period.first_ms)) return;
  if (RULE(deletions_await_new_names,
           deletes && is_new && store_.policy.mass_change != MassChangeMode::hold)) {
    const std::uint64_t now_ms = folder_.now_ms();
    const Suspicion first{*change, now_ms, now_ms + kNewNamesMs};
    suspicions_.try_emplace(writer, first).first->second.change.merge(*change);
    return;
  }
  // Report at once, so that the remaining changes in the same message are already held back.
  report_mass_change(writer, *change);
}

static DamageMeter::IsCopy is_copy_in(const FolderScope& folder, const Record& file) {
  using enum DamageMeter::IsCopy;
  if (!folder.path_with(file.content.hash).empty()) return yes;
  const IndexCounts counts = folder.counts();
  return counts.pending + counts.unapplied > 1 ? unknown : no;  // one is the new file itself
}

void MassChangeGuard::on_new_file(const Record& file) {
  if (store_.policy.mass_change == MassChangeMode::off ||
      file.dot.actor == folder_.env.options.actor)
    return;
  const DamageMeter::IsCopy is_copy = is_copy_in(folder_, file);
  if (is_copy == DamageMeter::IsCopy::no && meters_.empty() && aftermaths_.empty()) return;
  const std::uint64_t at_ms = arrival_ms(file, folder_.env.now.wall_ms);
  const NodeId writer = writer_to_watch(file, at_ms);
  DamageMeter* meter = meter_for(writer, at_ms);
  if (!meter || !meter->add_file(at_ms, file, is_copy)) return;
  const auto suspicion = suspicions_.find(writer);
  if (suspicion == suspicions_.end()) return;
  // Without the limit, an attacker could postpone the alarm by bringing back one file at a time.
  suspicion->second.due_ms =
      std::min(folder_.now_ms() + kNewNamesMs, suspicion->second.since_ms + kMaxSuspicionMs);
  if (!meter->judge(store_.policy, store_.space.quota())) suspicions_.erase(suspicion);
}

void MassChangeGuard::report_suspicions(const Peers& peers) {
  const std::uint64_t now_ms = folder_.now_ms();
  const auto is_due = [&](const auto& each) { return now_ms >= each.second.due_ms; };
  for (auto at = std::ranges::find_if(suspicions_, is_due); at != suspicions_.end();
       at = std::ranges::find_if(suspicions_, is_due)) {
    if (peers.is_catching_up() && now_ms < at->second.since_ms + kMaxSuspicionMs) {
      at->second.due_ms = now_ms + kNewNamesMs;
      continue;
    }
    const auto ended = suspicions_.extract(at);
    if (store_.policy.mass_change != MassChangeMode::off)
      report_mass_change(ended.key(), ended.mapped().change);
    // The meter has gone on counting since the suspicion began.
    if (store_.policy.days == 0) publish_ms_ = std::min(publish_ms_, now_ms + kCountSettlesMs);
  }
}

std::uint64_t MassChangeGuard::next_tick_ms() const {
  std::uint64_t due_ms = book_.is_stale() || release_after_ || census_ ? 0 : kNever;
  for (const auto& [writer, suspicion] : suspicions_) due_ms = std::min(due_ms, suspicion.due_ms);
  return due_ms;
}

void MassChangeGuard::load() {
  const AlarmBook::Verdicts before = book_.verdicts();
  book_.load();
  census_.reset();
  urgency_ = kMaxUrgency;
  retention_.reconsider();
  for (const auto& [writer, verdicts] : book_.verdicts()) {
    if (before.contains(writer) && before.at(writer) == verdicts) continue;
    meters_.erase(writer);
    suspicions_.erase(writer);
    aftermaths_.erase(writer);
  }
  std::set<NodeId> held_writers, space_limited_writers;
  for (const MassChange& alarm : book_.open()) {
    if (alarm.writer == folder_.env.options.self) continue;
    if (store_.policy.mass_change == MassChangeMode::hold) held_writers.insert(alarm.writer);
    if (alarm.is_mass || alarm.over_quota) space_limited_writers.insert(alarm.writer);
  }
  Policy& policy = folder_.policy;
  const CacheRules& caches = folder_.env.caches_of(folder_.id);
  if (std::exchange(policy.caches, caches) != caches || held_writers != policy.held_writers ||
      space_limited_writers != policy.space_limited_writers)
    release_after_.emplace();
  policy.held_writers = std::move(held_writers);
  policy.space_limited_writers = std::move(space_limited_writers);
}

void MassChangeGuard::begin_census() {
  const bool is_over_limit = retention_.is_over_limit();
  if (book_.open().empty() && !is_over_limit) return;
  const HistoryTable::Totals& totals = store_.table.totals();
  // Versions that a pending restore needs do not count against the quota.
  const bool may_be_restoring = is_over_limit && folder_.counts().pending > 0;
  CountedState state{{totals.versions, totals.kept.bytes, may_be_restoring}};
  if (is_over_limit)
    state.excess = {std::max<std::uint64_t>(totals.versions, store_.policy.max_versions),
                    totals.kept.bytes, retention_.allowance().bytes};
  if (state.excess != counted_state_.excess) urgency_ = kMaxUrgency;
  if (urgency_ == 0 && state.size == counted_state_.size) return;
  std::uint64_t divisor =
      RULE(everyday_change_is_counted_later, urgency_ < kMaxUrgency) ? urgency_ + 1 : kMaxUrgency;
  if (!is_over_limit && folder_.now_ms() < calm_at_ms_)
    divisor = std::min(divisor, kUrgencyDuringDamage);
  if (folder_.now_ms() <
      counted_ms_ + kMinCensusPauseMs + totals.versions * kCensusPauseMsPerVersion / divisor)
    return;
  counted_state_ = state;
  urgency_ = 0;
  census_.emplace(folder_, store_.table, retention_, book_.open());
}

// Acts on the results of a finished Census.
void MassChangeGuard::end_census(const Peers& peers) {
  counted_ms_ = folder_.now_ms();
  main_directory_ = census_->main_directory();
  for (const MassChange& counted : census_->counted()) {
    // If this node's history begins after the alarm did, its count is incomplete.
    if (counted.files == 0 || retention_.since_ms().value_or(kNever) > counted.period.first_ms)
      continue;
    // A server with other rules for caches may have reported files that have no rows here.
    const bool may_lack_rows =
        !folder_.policy.caches.text().empty() && !book_.own(counted.writer).is_mass;
    if (!RULE(reporter_of_a_flush_counts_it, may_lack_rows) && book_.recount(counted))
      publish_ms_ = folder_.now_ms() + kCountSettlesMs;
    end_if_undone(counted, peers);
  }
  const auto excess = census_->find_excess(store_.policy.max_versions);
  census_.reset();
  if (!excess || !retention_.is_over_limit() || retention_.fits()) return;
  MassChange own = book_.own(excess->writer);
  own.merge(*excess);
  report(own);
}

// Ends the alarm if all destroyed files have been restored. This counts as a rejection, so the past
// versions stay protected. An alarm about the quota stays until the history fits. The writer's own
// node does not decide, because it cannot see which of its changes the others are holding back.
void MassChangeGuard::end_if_undone(const MassChange& alarm, const Peers& peers) {
  if (!census_->is_undone(alarm.writer) || alarm.over_quota ||
      alarm.writer == folder_.env.options.self)
    return;
  // A writer that is down, paused, or still scanning after that may have more damage to publish.
  const Peer* writer = peers.greeted(alarm.writer);
  if (writer ? !writer->ready
             : std::ranges::binary_search(folder_.ledger.members.ids(), alarm.writer))
    return;
  const auto is_ahead = [&](const auto& link) {
    return !folder_.index.vector().covers(link.second.vector);
  };
  if (std::ranges::any_of(peers, is_ahead)) {
    // A peer has changes that have not arrived yet and may destroy more files, so count again
    // later.
    urgency_ = kMaxUrgency;
    return;
  }
  folder_.env.info("a mass change has been undone, so its alarm ends");
  book_.decide(alarm.writer, false);
}

// Updates the counts in this node's alarm reports, which date from the moment when the alarm was
// raised. Nodes whose history does not reach back that far cannot count, and show these numbers.
void MassChangeGuard::publish_counts() {
  publish_ms_ = kNever;
  for (MassChange alarm : std::vector(book_.open())) {
    const auto meter = store_.policy.days == 0 ? meters_.find(alarm.writer) : meters_.end();
    const auto metered = meter == meters_.end()
                             ? std::nullopt
                             : meter->second.judge(store_.policy, store_.space.quota());
    if (metered && metered->files > alarm.files) {
      alarm.files = metered->files;
      alarm.bytes = metered->bytes;
    }
    book_.correct_report(alarm);
  }
}

// Updates this node's alarm reports when it starts or stops holding changes back, and when its
// history is within the quota again.
void MassChangeGuard::update_reports() {
  const bool fits = store_.space.is_measured() && retention_.fits();
  for (const MassChange& alarm : std::vector(book_.open())) {
    const Policy& policy = folder_.policy;
    MassChange own = book_.own(alarm.writer);
    const bool holds =
        policy.held_writers.contains(alarm.writer) ||
        (policy.space_limited_writers.contains(alarm.writer) && store_.space.is_holding());
    if (holds != own.held_on.empty() && !(own.over_quota && fits)) continue;
    own.period = alarm.period;
    own.files = alarm.files;
    own.bytes = alarm.bytes;
    own.over_quota &= !fits;
    own.held_on.assign(holds, folder_.env.options.self);
    report(own);
  }
}

void MassChangeGuard::release_page() {
  if (release_after_->empty()) store_.space.forget_held();
  const auto page = folder_.index.held(folder_.id, *release_after_, kPageEntries);
  for (const std::string& path : page) {
    PathEntry entry = folder_.get(path);
    if (entry.held == Held::unapplied && folder_.policy.may_wait_for_space(entry)) {
      const Footprint need = Footprint::of_file(entry.live->content.size);
      if (store_.space.fits_above_min_free(need)) {
        entry.held = Held::no;
      } else {
        store_.space.hold(need);
      }
    }
    if (folder_.policy.hold_for(path, entry) == Held::no)
      folder_.paths.release(path, Held::unapplied);
  }
  release_after_ = page.empty() ? std::nullopt : std::optional(page.back());
  urgency_ += page.size();  // a held change keeps its alarm open
}

void MassChangeGuard::tick(const Peers& peers) {
  if (book_.is_stale()) load();
  report_suspicions(peers);
  if (!release_after_ && store_.space.take_held_may_fit()) release_after_.emplace();
  if (release_after_) return release_page();
  if (!census_) begin_census();
  if (census_ && !census_->read_page()) end_census(peers);
  if (!book_.open().empty()) update_reports();
  if (folder_.now_ms() >= publish_ms_) publish_counts();
}

}  // namespace syncline::core
