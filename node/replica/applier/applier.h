#pragma once
#include <deque>

#include "node/replica/applier/disk_space.h"
#include "node/replica/applier/renames.h"
#include "node/replica/applier/rule_waits.h"
#include "node/replica/contents/contents.h"
#include "node/replica/observer/observer.h"
#include "protocol/access_rule.h"

namespace syncline::core {

// After this many failed attempts, `syncline status` lists a path as a problem.
inline constexpr unsigned kFailuresUntilStuck = 7;
// The fixed cost of writing a file, expressed in bytes for Budget::writing_bytes.
inline constexpr std::size_t kApplyOverheadBytes = 16 << 10;

// Brings versions to the disk of one folder. For each Task, it finds the file's bytes, starts the
// job that changes the disk (the *apply*), and records the outcome in the index. It posts TaskEnded
// for every task. The Scheduler decides when a task begins.
//
// A power loss must not leave an incomplete file in the place of a good one. So a job that
// replaces, moves or removes something either keeps the old file for an undo (see is_undoable()),
// or first waits until its new bytes and its entry in the IntentLog (a write-ahead log of jobs)
// have been synced to disk. A job that creates a new path does not wait; PowerLoss deals with such
// files.
class Applier {
 public:
  Applier(FolderScope& folder, Tasks& tasks, Budget& budget, Contents& contents, Observer& observer,
          IntentLog& intents, Durability& durability, const Peers& peers);

  Backlog backlog;
  Retries retries;
  DiskSpace space;
  RuleWaits rules;
  Renames renames;

  // Begins a task for the version's path, which must not have one. `since_ms` is the time since
  // which the path has been *pending*, that is, waiting for a version to be applied.
  void begin(const Record& version, Payload payload, TransferGrant grant, std::uint64_t since_ms);
  void on_lock_granted(const std::string& path) { find_content(tasks_.at(path)); }
  void on_turn(const std::string& path);
  void on_durable();
  // Goes on with the tasks whose wait has ended, if they were too many for one step.
  void tick();
  std::uint64_t next_tick_ms() const { return resumable_.empty() ? kNever : 0; }
  // Notes that something begins or ceases to wait for the path. Calls must be paired.
  void set_urgent(const std::string& path, bool urgent);
  // Ends the path's task if it is fetching another content than `wanted`.
  void cancel_fetch(const std::string& path, const Content& wanted);
  // Removes all running jobs from the IntentLog. Call it when the folder is removed from this node.
  void forget_intents();

  void check_invariants(InvariantReport& report) const;

 private:
  // The steps of a task. Each may end the task, so the caller must not use `task` afterwards.
  void check_name(Task& task);
  void find_content(Task& task);
  void stage(Task& task, Jobs::Work job);
  void take_kept(Task& task);
  void on_staged(Task& task, const Result<Staged>& result);
  void fetch(Task& task, bool has_base);
  void on_fetched(Task& task, const FetchResult& result);
  Task* begin_removal(const std::string& path);
  bool try_move(Task& task);
  void resume();
  void apply(Task& task);
  void await_sync(Task& task, const PathEntry& entry);
  void stage_payload(Task& task);
  void fail_for_space(Task& task, std::uint64_t bytes);
  void retry(Task& task, std::uint64_t min_delay_ms = kMinRetryMs);
  void end(Task& task);

  bool is_outdated(const Task& task) const;
  bool is_undoable(const Task& task, const PathEntry& entry) const;
  bool needs_sync(const Task& task, const PathEntry& entry) const;
  bool is_move_source(const std::string& path, const Content& content);
  void end_intent(Task& task);

  // apply_jobs.cpp
  std::optional<ApplyRequest> request_for(Task& task, const PathEntry& entry);
  void add_rules(Task& task, ApplyRequest& request);
  void start_job(Task& task, const PathEntry& entry);
  void finish_rules(Task& task, const ApplyResult& result);
  void on_job_done(Task& task, const ApplyResult& result);
  void on_not_moved(const std::string& source, const std::optional<Fingerprint>& given_back);
  void finish(Task& task, const ApplyResult& result);
  void record_success(const Task& task, const ApplyResult& result);

  // apply_parents.cpp
  void name_parents(const Task& task, ApplyRequest& request) const;
  void record_parents(const Task& task, const ApplyResult& result);

  // apply_failures.cpp
  void on_outcome(const Task& task, const ApplyResult& result);
  bool stays_obstructed(const Task& task, const ApplyResult& result) const;
  void on_blocked(const std::string& path, bool lacks_parent);
  void on_unsupported(const Record& version, const std::string& why, bool name_taken);
  bool lacks_logs() const;
  void on_changed(const Task& task);
  void read_attributes(const std::string& path);
  void on_not_empty(const std::string& path);
  void on_no_content(const Task& task);
  void on_download_lost(const std::string& path);
  void on_obstacle(const std::string& path, std::string what,
                   ProblemKind kind = ProblemKind::stuck_path);
  void on_disk_error(const std::string& path, std::string what, ProblemKind kind);

  void check_task(const InvariantCheck& expect, const Task& task) const;
  void check_syncs(const InvariantCheck& expect) const;

  FolderScope& folder_;
  Tasks& tasks_;
  Budget& budget_;
  Contents& contents_;
  Observer& observer_;
  IntentLog& intents_;
  Durability& durability_;
  const Peers& peers_;
  // The tasks that wait for a sync, by ascending ticket. A task is listed at most once, and must
  // not end while it is listed.
  std::deque<std::pair<Durability::Ticket, Task*>> awaiting_sync_;
  // The tasks whose sync or turn has come. They must not end while they are listed, either.
  std::deque<std::string> resumable_;
  std::size_t resumed_ = 0;     // since the last tick
  std::size_t light_jobs_ = 0;  // running jobs that only remove or rename, or change attributes
};

}  // namespace syncline::core
