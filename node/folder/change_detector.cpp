#include "node/folder/change_detector.h"

#include <fmt/format.h>
#include <spdlog/spdlog.h>

#include "node/folder/recovery/failed_sync.h"
#include "node/folder/recovery/tree_origin.h"
#include "node/folder/store_cleanup.h"
#include "node/replica/api/rollback_keys.h"
#include "protocol/folder_place.h"
#include "protocol/rule.h"
#include "protocol/text/text.h"

namespace syncline {

namespace {
constexpr std::chrono::seconds kReopen{3}, kReopenWithScan{60};
constexpr std::chrono::seconds kCheckSoon{1}, kCheckIdle{10};

constexpr std::chrono::milliseconds kCloseRetry{50}, kForgetRetry{100}, kLongestMove{500};
constexpr std::size_t kUnwatchedScansMax = 256;  // with more unwatched directories, all is scanned

// True if a worker still uses the folder. Two references belong to the FolderSlot and the caller.
bool is_held_by_tasks(const std::shared_ptr<OpenFolder>& folder) { return folder.use_count() > 2; }

// The result of the periodic check for things that no watcher reports.
struct CheckUp {
  Status root;  // fails if something was mounted over the folder
  Result<Marker> marker{};
  std::vector<std::string> unmounted{};
  bool has_private_lost_and_found = false;
  std::vector<OrphanedWrite> orphaned_writes{};
};

CheckUp check_folder(const OpenFolder& open, const Folder::Identity& identity,
                     const std::vector<std::string>& mounts) {
  CheckUp found{open.fs->check_root()};
  // Errors are ignored here, because the jobs that need the store (the private directory for
  // incoming files and past versions) report their own.
  if (found.root) (void)open.fs->fix_store();
  found.marker = read_marker(*open.fs, identity);
  for (const std::string& path : mounts) {
    const auto here = open.fs->open(path);
    if (here || here.error().code == Error::Code::not_found) found.unmounted.push_back(path);
  }
  found.has_private_lost_and_found = has_private_lost_and_found(*open.fs);
  if (open.folder->retired_count() > 0) found.orphaned_writes = open.folder->settle_retired();
  return found;
}
}  // namespace

ChangeDetector::ChangeDetector(FolderContext context, FolderPlatform& platform)
    : context_(std::move(context)),
      platform_(platform),
      exclusions_(context_),
      ignore_file_(context_, exclusions_, [this] { scan({.path = "", .is_awaited = true}); }),
      marker_(context_, condition_, [this] { queue_scan("", ""); }),
      events_(context_),
      reads_(context_, condition_, events_.removals(),
             {.absence_unverified =
                  [this](bool is_news) {
                    // Only a newly found deletion shows that a program is still deleting, and
                    // postpones the full scan further.
                    if (is_news || !marker_.delays_scans()) on_absence_unverified();
                  },
              .stepped_back = [this](std::uint64_t ms) { marker_.restores.on_step_back(ms); },
              .ignore_file_touched = [this] { ignore_file_.reread(); },
              .drain_events =
                  [this] {
                    if (drains_planned_ == 0) drain_watcher();
                    return drains_planned_ == 0 || !watcher_ || watcher_->is_only_listing();
                  },
              .accepts_deletions = [this] { return round_.accepts_deletions; }}),
      scans_(context_, exclusions_, events_.removals(),
             std::bind_front(&ChangeDetector::on_slice, this)),
      blind_scans_(context_.scheduler, [this] { return scan_unwatched(); }),
      period_timer_(context_.scheduler.add_timer([this] { on_period(); })),
      check_timer_(context_.scheduler.add_timer([this] { check_up(); })),
      forget_timer_(context_.scheduler.add_timer([this] { forget_slice(); })),
      configure_timer_(context_.scheduler.add_timer([this] { reconfigure(); })),
      reopen_delay_(kReopen) {
  if (options().paused) condition_.state = LifeState::paused;
}

void ChangeDetector::set_timer(WorkScheduler::Timer timer, Clock::duration delay) {
  context_.scheduler.set_timer(timer, context_.scheduler.now() + delay);
}

// ---- the life cycle

// Moves the folder to its next state, and tells the replica if that changes whether or why it is
// out of service. `reason` is for the events that leave it out of service.
void ChangeDetector::transition(LifeEvent event, const std::string& reason) {
  const bool was_in_service = in_service();
  condition_.state = state_after(condition_.state, event);
  switch (condition_.state) {
    case LifeState::opening:
    case LifeState::watched:
      if (was_in_service) return;
      stop_reason_.clear();
      context_.tell(FolderStopped{options().id, ""});
      return set_timer(period_timer_, options().rescan);
    case LifeState::resuming:
      stop_reason_ = reason;
      return context_.tell(FolderStopped{options().id, reason, true});
    case LifeState::paused:
      if (event != LifeEvent::pause) return;
      [[fallthrough]];
    case LifeState::stopped:
      if (std::exchange(stop_reason_, reason) != reason) on_out_of_service();
  }
}

void ChangeDetector::on_out_of_service() {
  if (is_paused())
    spdlog::info("{} is paused", options().path);
  else
    spdlog::warn("{} has stopped: {}", options().path, stop_reason_);
  agenda_.is_awaited = true;
  round_ = {};
  cancel_scans();
  agenda_.unscanned.clear();  // the folder comes back with a full scan
  marker_.cancel();
  blind_scans_.on_scans_ended();
  context_.tell(FolderStopped{options().id, stop_reason_, is_paused()});
  set_timer(period_timer_, reopen_delay_);
}

// ---- opening, stopping, pausing

void ChangeDetector::start() {
  if (is_paused()) return pause();
  set_timer(period_timer_, options().rescan);
  try_open();
}

// Without the marker, the removals may be part of an `rm -rf` of the whole folder.
void ChangeDetector::save_removals() {
  const auto folder = open();
  if (folder && in_service() && !condition_.absences_unverified && folder->folder->check_marker())
    events_.save_removals();
}

void ChangeDetector::pause() {
  stop_watching();
  reopen_delay_ = kReopen;
  transition(LifeEvent::pause,
             fmt::format("by an administrator; to continue, run `{}`, and add --restored if you "
                         "have restored a backup",
                         resume_command()));
  close();
}

void ChangeDetector::resume(bool accept_deletions) {
  round_.accepts_deletions = accept_deletions;
  if (in_service()) return rescan();
  // The folder can be opened again from here on, but counts as paused until a scan has found what
  // changed during the pause.
  if (RULE(resume_ends_pause, paused())) {
    transition(LifeEvent::resume, "scanning the folder after its pause");
    reopen_delay_ = kReopen;
  }
  try_open();
  set_timer(period_timer_, reopen_delay_);
}

void ChangeDetector::cannot_sync(const Error& why) {
  const auto folder = options().slot->get();
  if (!folder) return;
  record_failed_sync(context_.index, options().id, *folder->fs, why);
  const Status usable = check_mounted_again(context_.index, options().id, *folder->fs);
  const std::string& reason = usable ? why.message : usable.error().message;
  stop_watching();
  // Close the folder only once the failure is committed. While it is open, its sync keeps failing,
  // so the index cannot become durable without the record of that failure.
  if (context_.index.commit()) options().slot->put(nullptr);
  if (is_paused()) {
    spdlog::warn("{} has been closed: {}", options().path, reason);
    // The replica must see a failure instead of a pause, so that it no longer counts the files on
    // this disk as safe copies.
    context_.tell(FolderStopped{options().id, reason});
  }
  stop(reason);
  context_.tell(Tick{});  // any event makes the daemon commit the index
}

void ChangeDetector::renew_generation() {
  if (!forget_cursor_) marker_.renew();
}

void ChangeDetector::set_options(const AttributeOptions& attributes, std::uint32_t missing_percent,
                                 std::chrono::seconds rescan) {
  Options& options = context_.options;
  options.missing_percent = missing_percent;
  if (std::exchange(options.rescan, rescan) != rescan && open() && in_service())
    set_timer(period_timer_, rescan);
  if (std::exchange(options.attributes, attributes) != attributes) reconfigure();
}

// Puts new attribute options into effect. That has to wait until no worker uses the folder, because
// workers read its settings without a lock. A folder that is not open gets them in serve().
void ChangeDetector::reconfigure() {
  const auto folder = open();
  if (!folder) return;
  if (is_held_by_tasks(folder)) return set_timer(configure_timer_, kCloseRetry);
  folder->folder->configure(options().attributes, options().strict);
  context_.tell(DiskOpened{options().id, folder->folder->traits()});
  spdlog::info("{}: the new attributes are in force", options().path);
  if (in_service()) scan({.path = "", .is_awaited = true});
}

// Opens everything anew, because the path may name another directory by now.
void ChangeDetector::try_open() {
  if (forget_cursor_) return;
  auto disk = platform_.open_disk();
  if (!disk) return stop(disk.error().message);
  const auto origin = tree_origin(context_.index, **disk, options());
  if (!origin) return stop(origin.error().message);
  if (origin == TreeOrigin::unverified) return stop(origin_question(options()));
  const bool is_same_tree = origin == TreeOrigin::known || origin == TreeOrigin::ahead;
  if (!is_same_tree && options().is_busy())
    return stop("the directory was replaced; finishing the work in the old one");
  if (origin == TreeOrigin::old_copy) context_.index.set_old_copy(options().id, true);
  if (!is_same_tree) {
    // A cleanup job of the site may have removed the marker, the file that identifies the folder.
    const Status marked = create_marker(**disk, options().identity);
    return marked ? forget_tree(copy_lookup(*origin, *disk)) : stop(marked.error().message);
  }
  if (origin == TreeOrigin::ahead) recover_outdated_index();
  // Do not replace the Folder object while its jobs are replacing files, because only that object
  // notices if an application still writes to a replaced file. on_period() tries again.
  if (in_service() || applies_running_ == 0) serve(*std::move(disk));
}

// Handles a folder that is newer than the index. An index from a backup lacks the latest changes,
// just as after a power loss, so the same recovery is used.
void ChangeDetector::recover_outdated_index() {
  context_.index.put_meta(index_behind_key(options().id), "1");
  if (context_.index.is_recovering(options().id)) return;
  spdlog::warn("{} is newer than the index: where files differ, the other servers' versions win",
               options().path);
  context_.index.begin_recovery_of(options().id);
}

void ChangeDetector::serve(std::shared_ptr<FileSystem> disk) {
  auto folder = marker_.open(*disk).and_then(
      [&] { return Folder::open(*disk, *options().key, options().identity); });
  if (!folder) return stop(folder.error().message);
  const auto opened = std::make_shared<OpenFolder>(OpenFolder{std::move(disk), *std::move(folder)});
  opened->folder->configure(options().attributes, options().strict);
  context_.tell(DiskOpened{options().id, opened->folder->traits()});
  exclusions_.set_lost_and_found(has_private_lost_and_found(*opened->fs));
  if (const Status rules = ignore_file_.open(*opened->fs); !rules)
    return stop(rules.error().message);
  agenda_.is_awaited = true;
  clean_store(context_, *opened->folder);
  stop_watching();
  events_.load_removals(*opened->fs);
  agenda_.has_missed_files = false;
  start_watching(*opened);
  options().slot->put(opened);
  // This must come after put(). Only open folders are synced before the index, and the index must
  // not become durable with a newer date of the marker than the disk has.
  (void)mark_tree_known(context_.index, *opened->fs, options());
  request_scan("");
  drain_watcher();
  // An application may have written to a replaced file that a crash has left in the node's private
  // directory.
  check_up_soon();
}

// Makes the index forget what was on the disk and is not in `copy`. The folder is then scanned like
// that of a new member, so that missing files are fetched instead of being published as deleted.
void ChangeDetector::forget_tree(CopyLookup copy) {
  const bool is_damaged = tree_mark(context_.index, options().id) == TreeMark::unsynced;
  spdlog::warn("{} was {}: its outdated files are replaced by the cluster's", options().path,
               is_damaged ? "mounted again after a disk error" : "replaced by a copy or a backup");
  forget_cursor_ = ForgetCursor{"", std::move(copy)};
  forget_slice();
}

void ChangeDetector::forget_slice() {
  if (options().is_index_stalled()) return set_timer(forget_timer_, kForgetRetry);
  forget_cursor_->path = options().forget_disk(forget_cursor_->path, forget_cursor_->copy);
  if (forget_cursor_->path.empty()) set_tree_mark(context_.index, options().id, TreeMark::none);
  context_.tell(Tick{});  // any event makes the daemon commit the index
  context_.scheduler.next_turn([this] {
    if (!forget_cursor_->path.empty()) return forget_slice();
    forget_cursor_.reset();
    if (is_paused()) return;
    // A stop for missing files is over, because the index no longer expects them.
    transition(LifeEvent::tree_forgotten);
    try_open();
  });
}

// Suspends the folder's replication, and tries again periodically. `needs_full_scan` means that
// only a scan can tell whether the reason is gone, so the attempts are less frequent.
void ChangeDetector::stop(const std::string& reason, bool needs_full_scan) {
  if (is_paused()) return;
  if (const auto folder = open(); folder && in_service()) marker_.restores.on_stop(*folder->fs);
  reopen_delay_ = needs_full_scan ? kReopenWithScan : kReopen;
  transition(LifeEvent::fault, with_folder_in_advice(reason, options().name));
}

// Closes a paused folder, after its jobs have ended and their files are synced. The index's next
// sync records those files as durable, but does not sync a closed folder.
void ChangeDetector::close() {
  context_.scheduler.set_timer(period_timer_, WorkScheduler::kNever);
  const auto folder = options().slot->get();
  if (!folder) return;
  if (is_held_by_tasks(folder) || !marker_.generation_writer.is_idle())
    return set_timer(period_timer_, kCloseRetry);
  context_.scheduler.run(
      "", Priority::bulk, [folder] { return folder->folder->sync(); },
      [this, folder](const Status& synced) {
        if (!is_paused() || options().slot->get() != folder) return;
        if (synced) {
          options().slot->put(nullptr);
        } else {
          cannot_sync(synced.error());
        }
      });
}

std::string ChangeDetector::resume_command() const {
  return "syncline folder resume " + shell_word(options().name);
}

// ---- timers

void ChangeDetector::on_period() {
  if (is_paused()) return close();
  if (in_service()) {
    renew_generation();
    const bool expects_changes = scanning() || has_unwatched_paths();
    rescan();
    if (const auto folder = open(); folder && !expects_changes)
      reads_.missed.begin_scan(folder->fs->now_ns());
  } else if (!watcher_starting_ && scans_.empty()) {
    try_open();
  }
  set_timer(period_timer_, in_service() ? options().rescan : reopen_delay_);
}

// Handles a missing marker file. The whole folder may be being removed, so no deletion is published
// until a full scan: see MarkerKeeper.
void ChangeDetector::on_absence_unverified() {
  const auto folder = open();
  if (!folder) return;
  if (in_service()) {
    on_path_checked(folder->fs->check_root());
  } else if (const Status marked = folder->folder->check_marker(); !marked) {
    stop(marked.error().message);
  }
  if (!in_service()) return;
  if (!condition_.absences_unverified) cancel_scans();
  marker_.on_absence();
  report_scans();
}

// The periodic check (see CheckUp). It runs more often while an application may still write to a
// replaced file, or while a directory waits to be watched.
void ChangeDetector::check_up() {
  const auto folder = open();
  if (folder && !watcher_ && in_service()) start_watching(*folder);
  if (watcher_) watcher_->retry_unwatched();
  if (has_unwatched_paths()) blind_scans_.plan();
  if (!scanning() && !context_.index.is_recovering(options().id)) events_.forget_old_removals();
  if (!scanning() && in_service()) {
    for (const auto& [path, problem] : agenda_.take_due_unscanned()) request_scan(path);
  }
  const bool watcher_has_work = watcher_ && !watcher_->settled();
  if (watcher_has_work) drain_watcher();
  checks_soon_ = checking_ || watcher_has_work || (folder && folder->folder->retired_count() > 0);
  set_timer(check_timer_, checks_soon_ ? kCheckSoon : kCheckIdle);
  if (!folder || std::exchange(checking_, true)) return;
  context_.scheduler.run(
      "", Priority::bulk,
      [folder, identity = options().identity, mounts = exclusions_.mounts()] {
        return check_folder(*folder, identity, mounts);
      },
      [this, folder](const CheckUp& found) {
        checking_ = false;
        for (const OrphanedWrite& write : found.orphaned_writes)
          context_.tell(OrphanedWriteFound{options().id, write});
        if (open() != folder || !in_service()) return;
        on_path_checked(found.root);
        if (!found.root) return;
        if (!found.marker && !condition_.absences_unverified) on_absence_unverified();
        if (found.marker) marker_.on_seen(*found.marker);
        if (!exclusions_.update(found.unmounted, found.has_private_lost_and_found)) return;
        agenda_.is_awaited = true;
        rescan(/*suspects_watcher=*/true);
      });
}

void ChangeDetector::check_path() {
  const auto folder = open();
  if (!folder || !in_service() || std::exchange(checking_path_, true)) return;
  context_.scheduler.run(
      "", Priority::bulk, [folder] { return folder->fs->check_root(); },
      [this, folder](const Status& same) {
        checking_path_ = false;
        if (open() == folder && in_service()) on_path_checked(same);
      });
}

// A deploy that moves the folder into the new site leaves the path empty for a moment. So only a
// later check stops the folder. No deletion is published while the path is wrong.
void ChangeDetector::on_path_checked(const Status& same) {
  if (same) return path_wrong_since_.reset();
  const Clock::time_point now = context_.scheduler.now();
  if (!path_wrong_since_) path_wrong_since_ = now;
  if (now - *path_wrong_since_ < kLongestMove) return check_up_soon();
  path_wrong_since_.reset();
  stop(same.error().message);
}

void ChangeDetector::check_up_soon() {
  if (!std::exchange(checks_soon_, true)) set_timer(check_timer_, kCheckSoon);
}

// ---- the replica's effects

void ChangeDetector::read(ReadPaths reads) {
  const auto folder = open();
  agenda_.has_missed_reads |= folder && !in_service();
  if (!folder || !in_service()) return refuse_reads(reads, context_.tell);
  const bool is_trusted = trusts_watcher();
  for (ReadOrder& order : reads.orders)
    order.request.only_attributes &= is_trusted || order.is_reported;
  reads_.start(folder, std::move(reads), round_.meter);
}

void ChangeDetector::scan(const ScanSubtree& order) {
  agenda_.is_awaited |= order.is_awaited;
  agenda_.ticket = std::max(agenda_.ticket, order.ticket);
  if (agenda_.uncounted.contains(order.path) && open() && open()->fs->stat(order.path)) {
    agenda_.uncounted.erase(order.path);
    agenda_.counts_missing_files = true;
    return request_scan("");
  }
  request_scan(order.path, order.moved_from);
}

void ChangeDetector::flush(const FlushChanges& order) {
  if (watcher_ && !watcher_->catch_up())
    return context_.tell(ChangesFlushed{order.folder, order.round, false});
  if (order.everything) scan_unwatched();
  flushes_.push_back(order);
  if (!watcher_)
    answer_flushes(true);
  else if (drains_planned_ == 0)
    drain_watcher();
}

void ChangeDetector::applied(const ApplyRequest& request) {
  --applies_running_;
  const bool moves_rules = request.moved() && request.moved()->path == kIgnoreFile;
  // The node's own change of the ignore file may cause no event. ClusterRules would notice it in
  // its next tick.
  if (SHORTCUT(request.path == kIgnoreFile || moves_rules)) ignore_file_.reread();
  if (const auto folder = open(); folder && folder->folder->retired_count() > 0) check_up_soon();
}

// ---- the watcher

void ChangeDetector::start_watching(OpenFolder& folder) {
  const auto watcher = platform_.start_watching(*folder.fs, [this] { return drain_watcher(); });
  watcher_starting_ = watcher.has_value();
  if (!watcher) {
    watch_error_ = watcher.error().message;
    return;
  }
  watcher_ = *watcher;
  folder.fs->track_writes(watcher_->write_tracker());
}

void ChangeDetector::stop_watching() {
  if (std::exchange(watcher_, nullptr)) platform_.stop_watching();
  watcher_starting_ = false;
  // After a power loss, only these events prove that a missing file was deleted.
  if (!context_.index.is_recovering(options().id)) events_.forget_removals();
  answer_flushes(false);
}

std::size_t ChangeDetector::drain_watcher() {
  if (!watcher_) return 0;
  std::size_t events = 0;
  const auto take = [&](WatchEvent&& event) {
    ++events;
    on_event(std::move(event));
  };
  const bool has_more = watcher_->drain(take, options().queues.events_at_once);
  if (has_more && watcher_starting_) round_.progress = context_.scheduler.now();
  // While events keep coming, the watcher calls in every turn, and so adds one more drain to all
  // later turns. That keeps the kernel's queue short, but must not make a turn ever longer.
  constexpr std::size_t kMaxPlannedDrains = 8;
  if (has_more && !RULE(planned_drains_are_limited, drains_planned_ >= kMaxPlannedDrains)) {
    ++drains_planned_;
    context_.scheduler.next_turn([this] {
      --drains_planned_;
      drain_watcher();
    });
  }
  events_.send();
  if (!has_more || watcher_->is_only_listing()) answer_flushes(true);
  return events;
}

void ChangeDetector::on_event(WatchEvent event) {
  using Kind = WatchEvent::Kind;
  if (event.kind == Kind::root_lost) return stop(event.reason);
  if (event.path == kOwnDirectory) return check_up_soon();
  if (event.kind == Kind::rescan && event.path.empty() && std::exchange(watcher_starting_, false))
    return request_scan("");
  if (event.subtree || event.kind == Kind::rescan) reads_.missed.exclude(event.path);
  if (auto freed = exclusions_.freed_by(event)) events_.add(*std::move(freed));
  if (exclusions_.filter(event)) events_.add(std::move(event));
}

void ChangeDetector::answer_flushes(bool complete) {
  if (!flushes_.empty()) report_scans();
  for (const FlushChanges& order : std::exchange(flushes_, {}))
    context_.tell(ChangesFlushed{order.folder, order.round, complete, has_unwatched_paths()});
}

std::string ChangeDetector::watch_problem() const {
  if (watcher_) return watcher_->health().problem;
  return open() ? "changes are detected only by periodic scans: " + watch_error_ : "";
}

// ---- scans

Clock::duration ChangeDetector::scan_idle_time() const {
  return scanning() ? context_.scheduler.now() - round_.progress : Clock::duration::zero();
}

bool ChangeDetector::has_unwatched_paths() const {
  return watcher_ ? watcher_->health().unwatched > 0 : open() != nullptr;
}

bool ChangeDetector::scan_unwatched() {
  if (!has_unwatched_paths() || !in_service()) return false;
  const auto paths =
      watcher_ ? watcher_->unwatched(kUnwatchedScansMax) : std::vector<std::string>{};
  for (const std::string& path : paths) request_scan(path);
  if (paths.empty()) request_scan("");
  return true;
}

void ChangeDetector::rescan(bool suspects_watcher) {
  if (suspects_watcher || watcher_starting_ || !trusts_watcher()) condition_.unverified.add("");
  condition_.unverified.add_all(reads_.take_unread());
  reads_.missed.exclude("");
  queue_scan("", "");
  if (watcher_) watcher_->refresh();
  drain_watcher();
}

void ChangeDetector::request_scan(const std::string& subtree, const std::string& moved_from) {
  condition_.unverified.add(subtree);
  reads_.missed.exclude(subtree);
  queue_scan(subtree, moved_from);
}

// Unlike request_scan(), this does not suspect the watcher of having missed writes, so a file whose
// attributes change need not be hashed. That suits the periodic scan and the scan after a lost
// marker, which would otherwise hash the whole folder after a backup or beside a `chown -R`.
void ChangeDetector::queue_scan(const std::string& subtree, const std::string& moved_from) {
  const auto folder = open();
  if (!folder) return;
  round_.begin(context_.scheduler.now());
  if (watcher_starting_ && subtree.empty()) return;  // on_event() scans once all is watched
  if (marker_.delays_scans()) return;                // the MarkerKeeper will ask for a full scan
  if (in_service()) read_what_scans_skip(subtree.empty());
  const bool has_marker = !condition_.absences_unverified;
  scans_.add(
      {folder, subtree, moved_from, round_.accepts_deletions, has_marker,
       has_marker && condition_.state == LifeState::watched && !agenda_.counts_missing_files});
}

void ChangeDetector::cancel_scans() {
  scans_.cancel();
  ++condition_.scan_generation;
}

// Has the paths read that no scan reports: the root, and paths that had a problem and are now
// unchanged or gone.
void ChangeDetector::read_what_scans_skip(bool is_full_scan) {
  std::vector<ReadRequest> reads{{.path = std::string(kRootPath)}};
  if (is_full_scan) std::ranges::move(reads_.problems_to_retry(), std::back_inserter(reads));
  context_.tell(ScanFound{options().id, std::move(reads)});
}

void ChangeDetector::on_slice(ScanSlice slice, bool is_full_scan) {
  using State = ScanSlice::State;
  round_.progress = context_.scheduler.now();
  // A disk error hides a directory from the scan after a power loss. The recovery must not end,
  // because a later scan would take damaged files in that directory for new edits.
  if (const auto error = std::ranges::find_if(slice.problems, &ScanProblem::is_disk_error);
      RULE(unlisted_directory_stops_recovery,
           error != slice.problems.end() && context_.index.is_recovering(options().id)))
    return stop("after a power loss the whole folder must be scanned: " + error->reason);
  if (const Status open = check_old_copy_is_open(context_.index, options(), slice.problems); !open)
    return stop(open.error().message, true);
  note_uncounted(slice.problems);
  // Until this scan has ended, reads are refused, and a second scan makes up for them. The rest
  // must not go ahead, or files would be published without their directory and its access rules.
  if (!in_service() && !slice.reads.empty()) {
    agenda_.has_missed_reads |= slice.state == State::more;
    if (agenda_.has_missed_reads) slice.reads.clear();
  }
  const bool has_scanned_all = slice.state == State::done && is_full_scan;
  // A stopped or paused folder goes back into service once a full scan has found nothing wrong.
  const bool resumes = RULE(full_scan_resumes_folder, has_scanned_all && !in_service());
  if (resumes || (has_scanned_all && in_service())) transition(LifeEvent::scanned);
  if (resumes) {
    read_what_scans_skip(true);
    if (std::exchange(agenda_.has_missed_reads, false)) request_scan("");
  }
  agenda_.is_awaited |= exclusions_.add_mounts(slice.elsewhere);
  reads_.prepare_scan_reads(slice.reads, trusts_watcher());
  std::vector<Observation> problems;
  for (ScanProblem& problem : slice.problems) {
    // A later read of a directory succeeds without finding the files in it.
    if (RULE(failed_scan_is_repeated, problem.is_disk_error)) agenda_.note_unscanned(problem);
    problems.push_back(reads_.on_problem(std::move(problem)));
  }
  context_.tell(ScanFound{options().id, std::move(slice.reads), std::move(problems)});
  if (slice.state == State::refused) {
    const auto folder = open();
    const bool lacks_marker = folder && in_service() && !condition_.absences_unverified &&
                              !folder->folder->check_marker();
    if (lacks_marker) {
      on_absence_unverified();
    } else {
      stop(slice.reason);
    }
  }
  // Too many files have disappeared while the node was not watching. The cause may be a disk that
  // is not mounted, so they must not be deleted on the other servers.
  if (RULE(missing_files_stop_folder, slice.state == State::missing)) on_files_missing(slice);
  drain_watcher();  // a rename may explain why the scan found paths missing
}

void ChangeDetector::note_uncounted(const std::vector<ScanProblem>& problems) {
  if (condition_.state == LifeState::watched) return;
  for (const ScanProblem& problem : problems) {
    if (problem.kind == ProblemKind::private_directory &&
        context_.index.has_live_child(options().id, problem.path))
      agenda_.uncounted.insert(problem.path);
  }
}

void ChangeDetector::on_files_missing(const ScanSlice& slice) {
  // The watcher's events for these deletions may not have been read yet. So the first time, scan
  // again before stopping the folder.
  if (in_service() && !condition_.absences_unverified &&
      !std::exchange(agenda_.has_missed_files, true))
    return queue_scan("", "");
  stop(slice.reason + "; if that was intended, run: " + resume_command() + " --accept-deletions",
       true);
}

// The end of the scans is detected here, because scan_backlog() counts the reads that a scan has
// requested only after the replica has taken its events.
void ChangeDetector::on_events_taken() {
  events_.on_taken();
  // Every request for a scan has the root read, so a few reads prove no progress of a running scan.
  const std::size_t awaited_reads = scans_.empty() ? 1 : options().queues.scan_backlog;
  if (scanning() && options().scan_backlog() >= awaited_reads)
    round_.progress = context_.scheduler.now();
  scans_.advance();
  if (scanning() && !watcher_starting_ && scans_.empty() && !marker_.delays_scans() &&
      options().scan_backlog() == 0)
    end_scans();
  report_scans();
}

void ChangeDetector::end_scans() {
  round_ = {};
  agenda_.counts_missing_files = false;
  condition_.unverified.clear();
  reads_.missed.end_scan(options());
  blind_scans_.on_scans_ended();
  if (has_unwatched_paths()) blind_scans_.plan();
  if (const Status marked = marker_.on_scans_ended(); !marked) return stop(marked.error().message);
  if (!scanning() && in_service() && std::exchange(agenda_.is_awaited, false))
    context_.tell(ScanFinished{options().id});
}

// Tells the replica whether scans are running. While the marker is missing they count as running,
// because the deletions that are held back still wait for a scan.
void ChangeDetector::report_scans() {
  const ScansChanged now{options().id, scanning() || condition_.absences_unverified,
                         agenda_.ticket};
  const ScansChanged before = std::exchange(reported_scans_, now);
  if (now.are_running != before.are_running ||
      (!now.are_running && now.ordered_upto != before.ordered_upto))
    context_.tell(now);
}

void ChangeDetector::check_invariants(InvariantReport& report) const {
  const InvariantCheck expect(report, "ChangeDetector");
  const bool is_open = options().slot->get() != nullptr;
  expect(in_service() == stop_reason_.empty(), "a folder is out of service for a reason");
  if (in_service()) {
    expect(is_open || forget_cursor_, "a folder in service is open, or is about to be opened");
  } else {
    expect(agenda_.is_awaited, "after a stop, the replica waits for a scan");
    expect(!condition_.absences_unverified, "only a folder in service awaits its marker");
  }
  if (is_paused()) expect(!watcher_ && !scanning(), "a paused folder is not watched or scanned");
  expect(!watcher_ || is_open, "only an open folder is watched");
  expect(!watcher_starting_ || watcher_, "only a watcher that exists is starting");
  expect(flushes_.empty() || (watcher_ && drains_planned_ > 0), "a drain will answer each flush");
  expect(scans_.empty() || scanning(), "a queued scan counts as scanning");
  expect(scans_.empty() || !marker_.delays_scans(), "no scan runs until deletions have ceased");
  expect(agenda_.unscanned.size() <= ScanAgenda::kMaxUnscanned + 1,
         "the unscanned paths are within their limit");
  expect(reported_scans_.ordered_upto <= agenda_.ticket, "only ordered scans are reported");
}

}  // namespace syncline
