#pragma once
#include <deque>

#include "node/replica/applier/disk_space.h"
#include "node/replica/applier/renames.h"
#include "node/replica/contents/contents.h"
#include "node/replica/observer/observer.h"

namespace syncline::core {

// Runs the tasks of one folder: finds the bytes, starts the apply job, and records its outcome.
// Posts TaskEnded for every task. The Scheduler decides when a task begins.
//
// No power loss may leave a torn file in a whole one's place. So a job that replaces, moves or
// removes something is either undoable (see is_undoable()), or it waits for a group commit, which
// makes its intent and its staged bytes durable. A new path does not wait: see PowerLoss.
class Applier {
 public:
  Applier(FolderScope& folder, Tasks& tasks, Budget& budget, Contents& contents, Observer& observer,
          IntentLog& intents, Durability& durability, const Peers& peers);

  Backlog backlog;
  Retries retries;
  DiskSpace space;
  Renames renames;

  // The path must have no task. See Task for the arguments.
  void begin(const Record& version, Payload payload, TransferGrant grant, std::uint64_t since_ms);
  void on_lock_granted(const std::string& path) { find_content(tasks_.at(path)); }
  void on_turn(const std::string& path);
  void on_durable();
  // Ends the path's task if it is fetching another content than `wanted`.
  void cancel_fetch(const std::string& path, const Content& wanted);
  // Ends the intents of all running jobs. For a folder that is given up.
  void forget_intents();

 private:
  // Each of these may end the task.
  void check_name(Task& task);
  void find_content(Task& task);
  void stage(Task& task, Jobs::Work job);
  void take_kept(Task& task);
  void on_staged(Task& task, const Result<Staged>& result);
  void fetch(Task& task, bool has_base);
  void on_fetched(Task& task, const FetchResult& result);
  bool try_move(Task& task);
  void apply(Task& task);
  void await_sync(Task& task, const PathEntry& entry);
  void stage_payload(Task& task);
  void start_job(Task& task, const PathEntry& entry);
  void on_job_done(Task& task, const ApplyResult& result);
  void on_not_moved(const std::string& source, const std::optional<Fingerprint>& given_back);
  void finish(Task& task, const ApplyResult& result);
  void fail_for_space(Task& task, std::uint64_t bytes);
  void retry(Task& task, std::uint64_t min_delay_ms = kMinRetryMs);
  void end(Task& task);

  bool is_outdated(const Task& task) const;
  bool is_undoable(const Task& task, const PathEntry& entry) const;
  bool needs_sync(const Task& task, const PathEntry& entry) const;
  bool is_move_source(const std::string& path, const Content& content);
  void end_intent(Task& task);
  void record_parents(const Task& task, const ApplyResult& result);
  void record_success(const Task& task, const ApplyResult& result);
  void on_unsupported(const Record& version, const std::string& why, bool name_taken);
  bool lacks_logs() const;
  void on_changed(const Task& task);
  void read_attributes(const std::string& path);
  void on_not_empty(const std::string& path);
  void on_obstacle(const std::string& path, std::string what,
                   ProblemKind kind = ProblemKind::stuck_path);
  void on_disk_error(const std::string& path, std::string what, ProblemKind kind);

  FolderScope& folder_;
  Tasks& tasks_;
  Budget& budget_;
  Contents& contents_;
  Observer& observer_;
  IntentLog& intents_;
  Durability& durability_;
  const Peers& peers_;
  std::deque<std::pair<Durability::Ticket, Task*>> awaiting_sync_;  // at most one for each task
  std::size_t light_jobs_ = 0;  // running jobs that remove a file or change its attributes
};

}  // namespace syncline::core
