#include "node/folder/look_queue.h"

#include <spdlog/spdlog.h>

#include <cstdlib>

#include "protocol/check.h"
#include "protocol/rule.h"
#include "storage/watch/spellings.h"

namespace syncline {

namespace {
constexpr std::size_t kLooksRunningMax = 32;
// Taken in one turn of the loop. Many of them cost no more than a stat or a read of the index.
constexpr std::size_t kDueLooksAtOnce = 128, kScanLooksAtOnce = 256;
constexpr std::size_t kOwnLooksInline = 8;  // from this number on a worker does the stats
constexpr std::size_t kNewFilesPerTask = 16;
constexpr std::size_t kSlowLooksRunningMax = 8;  // a fresh upload waits for these
// After `chown -R` on all servers, thousands of applies fail, and each orders a look. Without this
// bound their reads kept a visitor's photo waiting for over 8 s.
constexpr std::size_t kOrderedLooksRunningMax = 8;
constexpr std::size_t kOrderedLooksWaitingMax = 65'536;  // more start at once
constexpr std::size_t kRecheckedPathsMax = 512;          // a scan takes care of more
constexpr std::size_t kJustFoundMax = 1024;              // more than one turn of the loop reports
constexpr std::size_t kProblemPathsMax = 1000;           // as many as the replica keeps
constexpr std::chrono::milliseconds kBackPressureRetry{100};
// An upload's record queues behind all that a peer has yet to take. So background looks wait while
// more versions than these are unconfirmed. A scan gets more room: it may find what visitors need.
constexpr std::uint64_t kLagForAttributesMax = 128, kLagForScansMax = 1024;
// One round of background looks begins so often in any case, so that no peer can stop them.
constexpr std::chrono::milliseconds kBackgroundPause{25};
constexpr std::int64_t kAtRestNs = 10'000'000'000;  // a writer is taken to pause for less
// Two longer reads would keep the workers for bulk tasks, and so all transfers, for too long.
constexpr std::uint64_t kBacklogReadBytesMax = 64 << 20;

constexpr std::uint64_t kRemovalKeptMs = 60'000;

// The clock of the folder's disk, in milliseconds since 1970.
std::uint64_t wall_ms(FileSystem& fs) {
  return static_cast<std::uint64_t>(std::max<std::int64_t>(fs.now_ns(), 0) / 1'000'000);
}

bool is_large(const DiskState& known) { return known.content.size > limits::inline_content_bytes; }

// A session or a directory must not wait behind thousands of photos.
Priority priority_of_order(Priority wanted, const DiskState& known, bool only_attributes) {
  const bool is_bulk = is_large(known) || (only_attributes && known.content.kind == Kind::file);
  return is_bulk && wanted != Priority::awaited ? Priority::bulk : std::min(wanted, Priority::bulk);
}

// What a scan has missed under a directory's old name must be reported after the new name. Returns
// whether there was any. `old_name` is empty if the directory was not renamed.
bool drop_absences(std::deque<Look>& looks, const std::string& old_name) {
  const auto has_moved = [prefix = old_name + "/"](const Look& look) {
    return look.missing && (look.path + "/").starts_with(prefix);
  };
  return !old_name.empty() && std::erase_if(looks, has_moved) > 0;
}

}  // namespace

// All that a worker needs for one look.
struct LookQueue::Order {
  Look look;
  Cause cause = Cause::change;
  DiskState known{};
  bool moved = false;  // `known` is that of look.moved_from
  bool dirty = false;  // the file must be read, whatever its timestamps say
  bool doubts_absences = false;
  std::uint64_t number = 0, as_of = 0;
  ChangeTicket reads_upto = 0;  // the changes that were reported before it began

  // After `chmod -R` thousands of photos are read again, although nobody has written to them. That
  // must leave a worker for uploads. And a peer gives its question only two seconds.
  Priority priority() const {
    if (cause == Cause::question) return Priority::awaited;
    const bool rereads = is_large(known) && !look.only_attributes && !look.whole && !dirty;
    return rereads && known.content.size <= kBacklogReadBytesMax ? Priority::background
                                                                 : Priority::ordinary;
  }
};

struct LookQueue::Finding {
  Observation seen;
  bool half_written = false;
  Status marker{};  // checked before an absence is believed
};

bool may_be_half_written(FileSystem& fs, const Look& look, const DiskState& known,
                         const Observation& seen) {
  if (!seen.unguarded || look.written || look.whole || seen.state != Observation::State::present)
    return false;
  if (known.present() && known.content.hash == seen.disk.content.hash) return false;
  return std::abs(fs.now_ns() - seen.disk.print.ctime_ns) < kAtRestNs;
}

LookQueue::LookQueue(const FolderContext& context, const FolderCondition& condition,
                     Listener listener)
    : context_(context),
      condition_(condition),
      listener_(std::move(listener)),
      timer_(context.scheduler.add_timer([this] { pump(); })),
      hard_links_(context,
                  [this](const std::string& path) {
                    recheck(path);
                    context_.scheduler.set_timer(timer_, context_.scheduler.now());
                  }),
      dirty_paths_(context),
      unread_(context, condition, intake_,
              {.has_work_at = std::bind_front(&LookQueue::has_work_at, this),
               .is_running = [this](const std::string& path) { return running_.contains(path); },
               .running = [this] { return running_.paths(); },
               .looks_due =
                   [this] { context_.scheduler.set_timer(timer_, context_.scheduler.now()); }}) {}

void LookQueue::clear_events() {
  intake_.clear();
  unread_.clear();
  removals_->forget_until(UINT64_MAX);
}

void LookQueue::forget_old_removals() {
  const auto open = folder();
  if (!open || condition_.scanning) return;
  const std::uint64_t now_ms = wall_ms(*open->fs);
  removals_->forget_until(now_ms - std::min(now_ms, kRemovalKeptMs));
}

bool LookQueue::has_work_at(const std::string& path) const {
  return intake_.contains(path) || running_.contains(path) || own_changes_.is_under_way(path) ||
         comparisons_running_ > 0;
}

std::shared_ptr<OpenFolder> LookQueue::folder() const {
  return condition_.pause == FolderCondition::Pause::paused ? nullptr
                                                            : context_.options.slot->get();
}

DiskState LookQueue::known_at(const std::string& path) const {
  const PathEntry* entry = context_.index.peek(context_.options.id, path);
  return entry && entry->disk ? entry->disk->state : DiskState{};
}

void LookQueue::add_event(const WatchEvent& event) {
  if (event.kind == WatchEvent::Kind::arrived && event.directory) recheck_below(event.path);
  if (event.kind != WatchEvent::Kind::vanished && event.kind != WatchEvent::Kind::attributes)
    running_.refill(event.path, true);
  dirty_paths_.on_event(event, running_.last_number());
  intake_.on_event(event, context_.scheduler.now());
  unread_.on_event(event);
  const auto open = folder();
  if (open) removals_->on_event(event, wall_ms(*open->fs));
  if (event.kind != WatchEvent::Kind::vanished && event.kind != WatchEvent::Kind::moved) return;
  // Windows may report a name that is gone in the application's spelling.
  const std::string& gone = event.kind == WatchEvent::Kind::moved ? event.from : event.path;
  if (!open || !open->folder->traits().windows_names || known_at(gone).present()) return;
  for (const std::string& path : known_spellings(context_.index, context_.options.id, gone))
    intake_.on_event({WatchEvent::Kind::vanished, path, {}, event.directory, event.subtree, {}},
                     context_.scheduler.now());
}

// `directory` is watched from now on. What was seen below it may have gone without an event. That
// includes the findings that are still on their way to the index.
void LookQueue::recheck_below(const std::string& directory) {
  for (const std::string& path : own_changes_.below(directory)) recheck(path);
  for (const std::string& path : running_.below(directory)) recheck(path);
  const std::string prefix = directory + "/";
  for (const std::string& path : just_found_)
    if (path.starts_with(prefix)) recheck(path);
  const auto known = context_.index.below(context_.options.id, directory, "", kRecheckedPathsMax);
  for (const auto& [path, entry] : known)
    if (entry.disk && entry.disk->state.present()) recheck(path);
  if (known.size() == kRecheckedPathsMax) listener_.scan_needed(directory, "");
}

void LookQueue::recheck(const std::string& path) {
  add_event({WatchEvent::Kind::attributes, path, {}, false, false, {}});
}

void LookQueue::add_scan_looks(std::vector<Look> looks) {
  missed_ |= !condition_.stopped.empty() && !looks.empty();
  for (Look& look : looks) due_[Priority::background].push_back(std::move(look));
}

void LookQueue::add_ordered(const std::string& path, bool only_attributes, Priority wanted) {
  const auto [waiting, is_new] = ordered_paths_.emplace(path, only_attributes);
  const bool was_only_attributes = waiting->second;
  waiting->second &= only_attributes;
  const Priority priority = priority_of_order(wanted, known_at(path), only_attributes);
  const bool moves_ahead = priority == Priority::awaited ||
                           (priority < Priority::bulk && was_only_attributes && !only_attributes);
  if (is_new || moves_ahead) due_[priority].emplace_back().path = path;
  start_ordered();
}

void LookQueue::start_ordered() {
  while (!ordered_paths_.empty() && (ordered_looks_running_ < kOrderedLooksRunningMax ||
                                     ordered_paths_.size() > kOrderedLooksWaitingMax)) {
    std::deque<Look>& waiting =
        *std::ranges::find_if(due_, [](const auto& looks) { return !looks.empty(); });
    CHECK(&waiting != &due_[Priority::background]);
    Look look = std::move(waiting.front());
    waiting.pop_front();
    const auto order = ordered_paths_.extract(look.path);
    if (!order) continue;
    look.only_attributes = order.mapped();
    look.force = !look.only_attributes;
    if (awaits_running_look(look)) continue;
    ++ordered_looks_running_;
    start(std::move(look), Cause::order, [this](bool) { --ordered_looks_running_; });
  }
}

void LookQueue::pump() {
  start_ordered();
  // Waits until many looks can start together, so that workers are not woken for each.
  if (running_.size() > kLooksRunningMax / 2) return listener_.progressed();
  context_.scheduler.batch([this] {
    WorkScheduler& scheduler = context_.scheduler;
    const auto now = scheduler.now();
    if (context_.options.is_held_up() || (!condition_.scan_awaited && context_.options.is_ahead()))
      return scheduler.set_timer(timer_, now + kBackPressureRetry);
    const std::uint64_t lag = now < background_due_ ? context_.options.unconfirmed_versions() : 0;
    const bool with_attributes = lag <= kLagForAttributesMax;
    if (with_attributes) background_due_ = now + kBackgroundPause;
    start_due(now, with_attributes);
    const auto retry = start_slow() ? now + kBackPressureRetry : WorkScheduler::kNever;
    const auto deadline = intake_.next_deadline(with_attributes ? now : background_due_);
    auto next = std::min(deadline.value_or(retry), retry);
    if (lag > kLagForScansMax && !condition_.scan_awaited)
      next = std::min(next, background_due_);
    else if (start_scan_looks())
      next = now;
    scheduler.set_timer(timer_, running_.size() < kLooksRunningMax ? next : WorkScheduler::kNever);
  });
  listener_.progressed();
}

void LookQueue::start_due(Clock::time_point now, bool with_attributes) {
  std::vector<Look> own, new_files;
  for (std::size_t taken = 0; running_.size() < kLooksRunningMax && taken < kDueLooksAtOnce;) {
    auto due = intake_.take(now, kLooksRunningMax - running_.size(), with_attributes);
    if (due.empty()) break;
    taken += due.size();
    for (Look& look : due) {
      if (look.subtree) {
        listener_.scan_needed(look.path, look.moved_from);
        if (drop_absences(due_[Priority::background], look.moved_from))
          listener_.scan_needed(look.moved_from, "");
        continue;
      }
      if (own_changes_.puts_off(look)) continue;
      if (may_be_own(look))
        own.push_back(std::move(look));
      else if (RULE(burst_is_paced, is_paced(look)))
        put_behind_burst(look);
      else if ((look.file || look.written) && is_new(look))
        new_files.push_back(std::move(look));
      else if (!look.directory || !is_new(look) || !look_at_new_directory(look))
        start(std::move(look), Cause::change);
      if (new_files.size() == kNewFilesPerTask) look_at_new_files(std::exchange(new_files, {}));
    }
    look_at_new_files(std::exchange(new_files, {}));
  }
  look_at_own_changes(std::move(own));
}

// A known file that was renamed brings no bytes, and the deletion of its old name must not pass it.
bool LookQueue::is_paced(const Look& look) const {
  const bool brings_bytes = look.written || look.whole || (look.file && !look.only_attributes);
  if (!brings_bytes || look.directory || !context_.options.is_paced(look.path)) return false;
  return look.moved_from.empty() || !known_at(look.moved_from).present();
}

void LookQueue::put_behind_burst(const Look& look) {
  intake_.put_back_as_slow(look, context_.scheduler.now());
  unread_.on_paced(look.path);
}

// Reads the files of a burst, and the large ones among many new files. In the order of their
// events, an album of 300 photos kept the next upload waiting for 300 ms. Returns true if the next
// one waits for a peer.
bool LookQueue::start_slow() {
  while (slow_looks_running_ < kSlowLooksRunningMax && intake_.next_slow()) {
    if (context_.options.is_paced(*intake_.next_slow())) return true;
    ++slow_looks_running_;
    start(*intake_.take_slow(), Cause::change, [this](bool) { --slow_looks_running_; });
  }
  return false;
}

// Returns true if it stopped only to give the loop a turn.
bool LookQueue::start_scan_looks() {
  std::deque<Look>& waiting = due_[Priority::background];
  for (std::size_t taken = 0; taken < kScanLooksAtOnce; ++taken) {
    if (running_.size() >= kLooksRunningMax || waiting.empty() || leader_running_) return false;
    Look look = std::move(waiting.front());
    waiting.pop_front();
    // The old name of a renamed file has been reported with the new one.
    if (look.missing && !known_at(look.path).present()) continue;
    if (SHORTCUT(is_left_to_watcher(look))) continue;
    // A file that overtakes its new directory would be published in one with the default mode.
    leader_running_ = look.leads || (look.directory && !look.missing &&
                                     known_at(look.path).content.kind != Kind::directory);
    start(std::move(look), Cause::scan,
          leader_running_ ? [this](bool) { leader_running_ = false; } : Done());
  }
  return true;
}

// True if the watcher has reported the change that a scan has found. Its look may need no read.
bool LookQueue::is_left_to_watcher(const Look& look) const {
  return look.file && intake_.contains(look.path) && !condition_.doubted.covers(look.path) &&
         known_at(look.path).content.kind == Kind::file;
}

// On a busy host looks at a large file would queue up, each to read all of it. The intake merges
// them. Returns true if it has taken this one.
bool LookQueue::awaits_running_look(const Look& look) {
  if (!intake_.is_large(look.path) || !running_.contains(look.path)) return false;
  intake_.again(look, context_.scheduler.now());
  return true;
}

void LookQueue::start(Look look, Cause cause, Done done) {
  const auto open = folder();
  if (!open || (!condition_.stopped.empty() && cause != Cause::scan)) {
    missed_ |= open != nullptr;
    if (cause == Cause::question) answer_unknown(look.path);
    if (done) done(false);
    return;
  }
  if (look.path.empty()) look.path = kRootPath;
  if (cause == Cause::change && !done && awaits_running_look(look)) return;
  // This look may change the index. Until then, a stat that agrees with the index proves nothing.
  (void)own_changes_.take_recent(look.path);
  const auto order = std::make_shared<Order>();
  order->cause = cause;
  order->known = known_at(look.path);
  order->doubts_absences = condition_.doubts_absences;
  order->moved = !look.moved_from.empty() && !look.force && !order->known.present();
  if (order->moved) order->known = known_at(look.moved_from);
  order->dirty = dirty_paths_.check(look.path);
  if (order->moved && order->dirty) order->known.print = {};  // equals no file's
  // A scan or an earlier look may be about to find a write that `known` does not show yet.
  look.only_attributes &=
      !order->dirty && !condition_.doubted.covers(look.path) && !running_.may_read(look.path);
  order->number = running_.begin(look.path, look.only_attributes);
  if (order->moved) running_.expect_vacancy(order->number, look.moved_from);
  order->as_of = context_.options.looks_as_of();
  order->reads_upto = unread_.last_ticket();
  order->look = std::move(look);
  scan_looks_running_ += cause == Cause::scan;
  context_.scheduler.run(
      order->look.path, order->priority(), [open, order] { return observe(*open, *order); },
      [this, order, done = std::move(done)](Finding finding) {
        const bool is_busy = finding.seen.state == Observation::State::busy;
        const bool conclusive = !is_busy && finding.seen.state != Observation::State::failed;
        finish(*order, std::move(finding));
        unread_.on_look(order->look.path, order->reads_upto, is_busy);
        if (done) done(conclusive);
        pump();
      });
}

// Runs on a worker.
LookQueue::Finding LookQueue::observe(const OpenFolder& open, const Order& order) {
  const Look& look = order.look;
  Folder& folder = *open.folder;
  Finding out;
  const Reading reading = look.only_attributes                  ? Reading::attributes
                          : look.file && !order.known.present() ? Reading::new_file
                          : look.force || order.dirty           ? Reading::always
                                                                : Reading::if_changed;
  out.seen = order.moved ? folder.observe_moved(look.path, look.moved_from, order.known)
                         : folder.observe(look.path, order.known, reading);
  out.half_written = may_be_half_written(*open.fs, look, order.known, out.seen);
  if (out.half_written) out.seen.state = Observation::State::busy;
  if (out.seen.state != Observation::State::absent) return out;
  if (!order.doubts_absences)
    out.marker = folder.check_marker();
  else if (order.cause == Cause::scan)
    out.marker = open.fs->check_root();
  else
    out.marker = fail(Error::Code::busy, "only a full scan may report an absence");
  return out;
}

void LookQueue::finish(const Order& order, Finding finding) {
  // The new ctime may be that of a write whose event is still waiting. With the old hash beside it
  // in the index, an apply would take the file for unchanged, and drop the write.
  const bool trusts_events = order.look.only_attributes && finding.seen.read_bytes == 0 &&
                             finding.seen.state == Observation::State::present &&
                             finding.seen.disk.content.kind == Kind::file;
  if (RULE(unread_file_awaits_events, trusts_events) && !listener_.drain_events())
    finding.seen.state = Observation::State::busy;
  running_.end(order.number);
  // The replica takes a file's old path for deleted. A directory's old path is only a hint.
  if (!running_.take_vacancy(order.number) && finding.seen.disk.content.kind == Kind::file)
    finding.seen.vacated.clear();
  scan_looks_running_ -= order.cause == Cause::scan;
  if (finding.half_written) do_without_leases();
  // A write came while this look relied on there being none.
  if (order.look.only_attributes && dirty_paths_.check(order.look.path))
    finding.seen.state = Observation::State::busy;
  dirty_paths_.on_look(order.number, order.known, finding.seen);
  note_step_back(order.known, finding.seen);
  if (!finding.marker && holds_back_absence(order, finding.seen)) return;
  report(order.look, order.cause, std::move(finding.seen), order.as_of);
}

void LookQueue::note_step_back(const DiskState& known, const Observation& seen) {
  if (known.content.kind != Kind::file) return;
  const Fingerprint& found = seen.disk.print;
  if (seen.state == Observation::State::absent) {
    if (const auto ms = removals_->time_of(seen.path)) listener_.stepped_back(*ms);
  } else if (seen.state == Observation::State::present && found.mtime_ns < known.print.mtime_ns &&
             found.ctime_ns > 0) {
    listener_.stepped_back(static_cast<std::uint64_t>(found.ctime_ns / 1'000'000));
  }
}

// The path is missing, and so is the marker. Returns false if a report would delete nothing.
bool LookQueue::holds_back_absence(const Order& order, const Observation& seen) {
  const bool is_deletion = known_at(seen.path).present();
  const bool is_news = order.cause == Cause::change || order.cause == Cause::scan;
  if (is_deletion || !condition_.doubts_absences) listener_.absence_doubted(is_news);
  if (!is_deletion && condition_.stopped.empty()) return false;
  if (order.cause == Cause::question) answer_unknown(seen.path);
  if (order.cause == Cause::order && condition_.stopped.empty()) {
    context_.tell(Observed{
        .folder = context_.options.id, .observation = seen, .as_of = order.as_of, .doubted = true});
  }
  return true;
}

void LookQueue::report(const Look& look, Cause cause, Observation seen, std::uint64_t as_of) {
  if (look.force) intake_.was_read(look.path, seen.read_bytes, context_.scheduler.now());
  if (seen.state == Observation::State::busy) {
    spdlog::debug("{}: waits: {}", context_.options.shown(look.path),
                  text_of(PathReason::open_for_writing).name);
    intake_.again(look, context_.scheduler.now());
    if (cause == Cause::question) answer_unknown(look.path);
    // The next look may come after the recovery has ended, and may still find a torn file.
    if (cause == Cause::scan && context_.index.is_recovering(context_.options.id))
      context_.tell(Observed{context_.options.id, std::move(seen), as_of});
    return;
  }
  if (seen.problem.empty())
    problem_paths_.erase(look.path);
  else if (problem_paths_.size() < kProblemPathsMax)
    problem_paths_.insert(look.path);
  if (seen.state == Observation::State::present) {
    running_.refill(look.path, false);
    if (just_found_.size() == kJustFoundMax) just_found_.pop_front();
    just_found_.push_back(look.path);
  }
  // A recheck has neither flag, so it causes no further rechecks.
  if (seen.links > 1 && (look.force || look.only_attributes)) {
    const DiskState known = known_at(look.path);
    if (known.content != seen.disk.content) hard_links_.on_changed(seen, known);
  }
  if (seen.state == Observation::State::absent)
    seen.removed_ms = removals_->time_of(seen.path);
  else if (!seen.vacated.empty())
    seen.removed_ms = removals_->time_of(seen.vacated);
  context_.tell(Observed{context_.options.id, std::move(seen), as_of, cause == Cause::question});
  if (look.path == kIgnoreFile) listener_.ignore_file_touched();
}

void LookQueue::report_problem(ScanProblem problem) {
  Observation seen;
  seen.state = problem.unreadable ? Observation::State::failed : Observation::State::unsupported;
  seen.path = problem.path;
  seen.problem = std::move(problem.reason);
  seen.problem_kind = problem.kind;
  Look look;
  look.path = std::move(problem.path);
  report(look, Cause::scan, std::move(seen), UINT64_MAX);
}

void LookQueue::retry_problems() {
  for (const std::string& path : problem_paths_) {
    Look look;
    look.path = path;
    look.force = true;
    start(std::move(look), Cause::change);
  }
}

void LookQueue::answer_unknown(const std::string& path) {
  Observation unknown;
  unknown.state = Observation::State::busy;
  unknown.path = path;
  context_.tell(Observed{context_.options.id, std::move(unknown), UINT64_MAX, true});
}

void LookQueue::do_without_leases() {
  if (!std::exchange(has_leases_, false)) return;
  intake_.set_lease_known(false);
  spdlog::warn(
      "{}: without CAP_LEASE, Syncline cannot tell whether a file is being written: it syncs a "
      "file when that is closed, or has not changed for {} s",
      context_.options.path, kAtRestNs / 1'000'000'000);
}

// New paths are looked at outside their strands, so no other look at the path may be running.
bool LookQueue::is_new(const Look& look) const {
  return condition_.stopped.empty() && look.moved_from.empty() && !running_.contains(look.path) &&
         !known_at(look.path).present();
}

// Looks on the loop's thread, so that the directory is reported before its files and the peers can
// make them all in one go. Returns false if an ordinary look is needed.
bool LookQueue::look_at_new_directory(const Look& look) {
  const auto open = folder();
  if (!open || running_.contains_above(look.path)) return false;
  Observation seen = open->folder->observe(look.path, {}, Reading::directory);
  if (seen.state != Observation::State::present) return false;
  seen.unordered = true;
  dirty_paths_.on_look(running_.last_number() + 1, {}, seen);
  report(look, Cause::change, std::move(seen), context_.options.looks_as_of());
  unread_.on_look(look.path, unread_.last_ticket(), false);
  return true;
}

// New files come by the hundred, so one task reads several. Large or busy ones get a second look.
void LookQueue::look_at_new_files(std::vector<Look> looks) {
  if (looks.size() == 1) return start(std::move(looks.front()), Cause::change);
  const auto open = folder();
  if (!open || looks.empty()) return;
  const std::uint64_t first = running_.last_number() + 1, as_of = context_.options.looks_as_of();
  for (const Look& look : looks) running_.begin(look.path);
  const auto batch = std::make_shared<std::vector<Look>>(std::move(looks));
  const auto read = [open, batch] {
    std::vector<std::optional<Observation>> all;
    all.reserve(batch->size());
    for (const Look& look : *batch) {
      Observation seen = open->folder->observe(look.path, {}, Reading::small_file);
      seen.unordered = true;
      const bool is_whole = seen.state == Observation::State::present &&
                            !may_be_half_written(*open->fs, look, {}, seen);
      all.push_back(is_whole ? std::optional(std::move(seen)) : std::nullopt);
    }
    return all;
  };
  const auto take = [this, batch, first, as_of, reads_upto = unread_.last_ticket()](auto all) {
    for (std::size_t i = 0; i < all.size(); ++i) {
      const Look& look = (*batch)[i];
      if (!running_.end(first + i)) continue;
      if (all[i]) {
        dirty_paths_.on_look(first + i, {}, *all[i]);
        report(look, Cause::change, *std::move(all[i]), as_of);
        unread_.on_look(look.path, reads_upto, false);
      } else if (unread_.do_readers_await(look.path)) {
        start(look, Cause::change);
      } else {
        intake_.put_back_as_slow(look, context_.scheduler.now());
      }
    }
    pump();
  };
  context_.scheduler.run("", Priority::ordinary, read, take);
}

void LookQueue::applying(const std::string& path) {
  own_changes_.begin(path);
  dirty_paths_.check(path);  // after the apply, the index no longer shows the write
}

void LookQueue::applied(const std::vector<std::string>& paths) {
  std::vector<Look> own;
  for (const std::string& path : paths) {
    if (RULE(ignore_file_is_reread, path == kIgnoreFile)) listener_.ignore_file_touched();
    auto look = own_changes_.end(path);
    if (!look) continue;
    if (may_be_own(*look))
      own.push_back(*std::move(look));
    else
      start(*std::move(look), Cause::change);
  }
  look_at_own_changes(std::move(own));
}

// Only a real look cleans a dirty path. Without one, a later touch would pass for the write.
bool LookQueue::may_be_own(const Look& look) {
  return own_changes_.take_recent(look.path) && !look.force && !dirty_paths_.check(look.path);
}

// The watcher reports this node's applies, too. A stat shows whether anything else has happened.
void LookQueue::look_at_own_changes(std::vector<Look> looks) {
  const auto open = folder();
  if (!open || looks.empty()) return;
  const bool few = looks.size() < kOwnLooksInline;
  std::vector<KnownFile> known;
  for (const Look& look : looks) known.push_back({look.path, known_at(look.path)});
  auto compare = [open, known = std::move(known)] { return open->folder->are_unchanged(known); };
  ++comparisons_running_;
  auto follow_up = [this, looks = std::move(looks)](const std::vector<bool>& unchanged) {
    for (std::size_t i = 0; i < looks.size(); ++i)
      if (!unchanged[i] && !own_changes_.puts_off(looks[i])) start(looks[i], Cause::change);
    --comparisons_running_;
    for (std::size_t i = 0; i < looks.size(); ++i)
      if (unchanged[i]) unread_.on_own_change(looks[i].path);
  };
  if (few) return follow_up(compare());
  context_.scheduler.run("", Priority::ordinary, std::move(compare), std::move(follow_up));
}

}  // namespace syncline
