#pragma once

#include "node/folder/blind_scans.h"
#include "node/folder/event_forwarder.h"
#include "node/folder/exclusions.h"
#include "node/folder/ignore_follower.h"
#include "node/folder/read_runner.h"
#include "node/folder/recovery/marker_keeper.h"
#include "node/folder/scan_queue.h"
#include "node/folder/scan_round.h"
#include "node/replica/api/invariants.h"

namespace syncline {

// The disk and the watcher of one folder: real ones in the daemon, simulated ones in the simulator.
class FolderPlatform {
 public:
  virtual ~FolderPlatform() = default;
  // Opens whatever directory the folder's path names now.
  virtual Result<std::shared_ptr<FileSystem>> open_disk() = 0;
  // Returns a watcher of `disk`, which is from open_disk(). It lives until stop_watching(). Calls
  // `drain` whenever the watcher has events; `drain` returns how many it took.
  virtual Result<Watcher*> start_watching(const FileSystem& disk,
                                          std::function<std::size_t()> drain) = 0;
  virtual void stop_watching() = 0;
};

// Watches and scans one folder, tells the replica what may have changed, and runs the *reads*
// (examinations of single paths) that the replica then orders. It *stops* the folder (suspends its
// replication) if the directory is gone, or if most files have disappeared while it was not
// watching, and resumes when they are back. life_cycle.h names its states.
//
// It is a deterministic state machine without threads or a clock. Its input is the calls below,
// watcher events, timers and the results of tasks. Its output is events for the replica, and tasks
// and timers for the WorkScheduler. Use it on the loop thread. Destroy its scheduler and platform
// right after it, because they hold callbacks into it.
class ChangeDetector {
 public:
  using Options = FolderOptions;
  ChangeDetector(FolderContext context, FolderPlatform& platform);
  ChangeDetector(const ChangeDetector&) = delete;

  // Opens, watches and scans the folder. Errors stop the folder: see stopped().
  void start();
  // Stops watching, and closes the folder once its jobs have ended and are durable.
  void pause();
  // Call before a stop or a pause that leaves changes unpublished. The next scan then believes the
  // removals that the watcher has reported.
  void save_removals();
  // Ends a pause, or retries a stopped folder at once. A full scan follows in any case. With
  // `accept_deletions`, that scan publishes missing files as deleted, however many they are.
  void resume(bool accept_deletions);
  // Scans everything, and watches the directories that could not be watched before. A file with
  // only a new ctime is hashed if the watcher may have missed a write, or with `suspects_watcher`.
  void rescan(bool suspects_watcher = false);
  // Stops and closes a folder whose fsync has failed, so that the other folders can become durable,
  // and its disk can be unmounted. It resumes after a new mount: see failed_sync.h.
  void cannot_sync(const Error& why);
  // Changes these three FolderOptions. New `attributes` take effect as soon as no task uses the
  // folder.
  void set_options(const AttributeOptions& attributes, std::uint32_t missing_percent,
                   std::chrono::seconds rescan);
  // Checks on a worker that the path still leads to the open directory, because no watcher reports
  // that a deploy has replaced a directory above it. If not, the folder stops within a second.
  void check_path();
  // Advances the *generation*, the mtime of the folder's *marker* (the file .syncline/folder, which
  // identifies it). From the index's next commit on, a restore of any earlier backup can be
  // recognised by its older marker.
  void renew_generation();
  // Call when the index records a change of the folder's files (see DiskChanges), so that the
  // generation advances.
  void on_disk_change() { marker_.generation_writer.on_change(); }
  // Call before each commit of the index.
  void before_commit() {
    marker_.generation_writer.before_commit();
    marker_.restores.save();
  }
  RestoreDetector& restores() { return marker_.restores; }

  // These three carry out the replica's effects.
  void read(ReadPaths reads);
  void scan(const ScanSubtree& order);
  void flush(const FlushChanges& order);
  // To be called whenever the replica has taken all queued events, and its effects are carried out.
  void on_events_taken();

  // Call these before and after each job that changes a path in the folder.
  void applying() { ++applies_running_; }
  void applied(const ApplyRequest& request);

  // Returns the folder for a job that starts now; null if it is paused or could not be opened.
  std::shared_ptr<OpenFolder> open() const { return is_paused() ? nullptr : options().slot->get(); }
  // Returns true from pause() until the scan after resume() has ended.
  bool paused() const { return is_paused() || condition_.state == LifeState::resuming; }
  bool closed() const { return is_paused() && !options().slot->get(); }
  // Returns why the folder is not synced; empty if it is.
  const std::string& stopped() const { return stop_reason_; }
  bool scanning() const { return round_.is_running; }
  // Returns null unless scanning().
  std::shared_ptr<const ScanMeter> scan_meter() const { return round_.meter; }
  // True while the scans may still find more paths to read.
  bool is_listing() const { return watcher_starting_ || !scans_.empty(); }
  // Returns for how long the running scan has made no progress; zero if no scan is running. Time in
  // which the scan waits for its reads does not count, because PathTable::stalls() covers those.
  Clock::duration scan_idle_time() const;
  // Returns the paths that a disk error has hidden from a scan. They are scanned again every few
  // seconds, and leave the list for the time of that scan.
  const std::map<std::string, ScanProblem>& unscanned() const { return agenda_.unscanned; }
  // Returns how many changes only a periodic scan has found; see MissedChanges.
  std::uint64_t missed_changes() const { return reads_.missed.total(); }
  // Returns the number of rules in the ignore file.
  std::size_t rules() const { return exclusions_.file_rules().size(); }
  const Exclusions& exclusions() const { return exclusions_; }
  // See IgnoreFollower::adopt().
  void adopt_ignore_rules(const IgnoreRules& rules) { ignore_file_.adopt(rules); }
  // True while the ignore file has lost rules, and is to be read again before that takes effect.
  bool awaits_ignore_file() const { return ignore_file_.is_waiting(); }
  // Returns the directories on which other file systems are mounted.
  const std::vector<std::string>& elsewhere() const { return exclusions_.mounts(); }
  // Returns why some changes are found by scans only; empty if none are.
  std::string watch_problem() const;
  bool is_at_watch_limit() const { return watcher_ && watcher_->health().is_at_limit; }
  // Returns why the rules in effect are not those of the ignore file; empty if they are.
  const std::string& ignore_problem() const { return ignore_file_.problem(); }
  const Options& options() const { return context_.options; }

  // For tests only; see invariants.h. Call it after start(), between two calls of other methods.
  void check_invariants(InvariantReport& report) const;

 private:
  bool is_paused() const { return condition_.state == LifeState::paused; }
  bool in_service() const { return is_in_service(condition_.state); }
  void set_timer(WorkScheduler::Timer timer, Clock::duration delay);

  void transition(LifeEvent event, const std::string& reason = "");
  void on_out_of_service();
  void try_open();
  void serve(std::shared_ptr<FileSystem> disk);
  void reconfigure();
  void recover_outdated_index();
  void forget_tree(CopyLookup copy);
  void forget_slice();
  void stop(const std::string& reason, bool needs_full_scan = false);
  void close();
  std::string resume_command() const;
  void on_period();
  void on_absence_unverified();
  void check_up();
  void check_up_soon();
  void on_path_checked(const Status& same);

  void start_watching(OpenFolder& folder);
  void stop_watching();
  std::size_t drain_watcher();
  void on_event(WatchEvent event);
  void answer_flushes(bool complete);

  bool has_unwatched_paths() const;
  // Only a watcher that reports every write can tell that just the attributes have changed.
  bool trusts_watcher() const {
    return watcher_ && watcher_->reports_writes() && !has_unwatched_paths();
  }
  bool scan_unwatched();
  void request_scan(const std::string& subtree, const std::string& moved_from = "");
  void queue_scan(const std::string& subtree, const std::string& moved_from);
  void on_slice(ScanSlice slice, bool is_full_scan);
  void note_uncounted(const std::vector<ScanProblem>& problems);
  void on_files_missing(const ScanSlice& slice);
  void cancel_scans();
  void read_what_scans_skip(bool is_full_scan);
  void end_scans();
  void report_scans();

  FolderContext context_;
  FolderPlatform& platform_;
  FolderCondition condition_;
  std::string stop_reason_;  // for people; see stopped()
  Exclusions exclusions_;
  IgnoreFollower ignore_file_;
  MarkerKeeper marker_;
  EventForwarder events_;
  ReadRunner reads_;
  ScanQueue scans_;
  BlindScans blind_scans_;
  ScanRound round_;
  ScanAgenda agenda_;
  ScansChanged reported_scans_;
  std::size_t applies_running_ = 0;

  Watcher* watcher_ = nullptr;
  std::vector<FlushChanges> flushes_;  // requests to report all events; answered after a drain
  std::string watch_error_;            // why there is no watcher
  std::size_t drains_planned_ = 0;     // calls of drain_watcher() that are queued on the loop
  bool watcher_starting_ = false;      // a full scan waits until all directories are watched

  const WorkScheduler::Timer period_timer_, check_timer_, forget_timer_, configure_timer_;
  std::chrono::seconds reopen_delay_;
  bool checking_ = false, checking_path_ = false, checks_soon_ = false;
  // Set while the folder's path leads nowhere, or to another directory than the open one.
  std::optional<Clock::time_point> path_wrong_since_;
  // Set while the index's record of the disk is erased, page by page, because the directory was
  // replaced.
  struct ForgetCursor {
    std::string path;  // the last one that is done
    CopyLookup copy;
  };
  std::optional<ForgetCursor> forget_cursor_;
};

}  // namespace syncline
