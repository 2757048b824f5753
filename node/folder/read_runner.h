#pragma once
#include <set>
#include <utility>
#include <vector>

#include "node/folder/context/folder_context.h"
#include "node/folder/hard_links.h"
#include "node/folder/missed_changes.h"
#include "node/folder/scan_meter.h"
#include "storage/watch/removals.h"
#include "storage/watch/scanner.h"

namespace syncline {

// Returns whether an application may still be writing the file that was read as `seen`. That is so
// if file leases are not available to detect a writer, no close was reported, and the file has
// changed recently. `known` is what the index has at the path.
bool may_be_half_written(FileSystem& fs, const ReadRequest& request, const DiskState& known,
                         const Observation& seen);

// Tells the replica that the paths could not be read, because their folder is not in service.
void refuse_reads(const ReadPaths& reads, const std::function<void(Event)>& tell);

// Has workers do the *reads* (examinations of paths for local changes) that the replica orders for
// one folder, and tells it what they found as Observed events. Decides nothing about their order.
// Use it on the event loop's thread.
class ReadRunner {
 public:
  struct Listener {
    // Called when a path is missing, and so is the folder's *marker* (the file .syncline/folder,
    // which identifies it). `is_news` is true if the watcher or a scan caused the read, and false
    // if a retry or a peer's question did.
    std::function<void(bool is_news)> absence_unverified;
    // Called when a file was deleted or replaced by an older one, as happens when a backup is
    // restored. The time is in milliseconds since 1970.
    std::function<void(std::uint64_t ms)> stepped_back;
    std::function<void()> ignore_file_touched;
    // Passes the watcher's waiting events to the replica. Returns false if more are left.
    std::function<bool()> drain_events;
    // True if an administrator has said that whatever is missing was deleted on purpose.
    std::function<bool()> accepts_deletions = [] { return false; };
  };

  // `context` and `condition` must outlive the runner.
  ReadRunner(const FolderContext& context, const FolderCondition& condition,
             std::shared_ptr<const Removals> removals, Listener listener);

  MissedChanges missed;

  // Each path in `reads` leads to one Observed event. `meter` counts the reads of scans.
  void start(std::shared_ptr<OpenFolder> folder, ReadPaths reads,
             std::shared_ptr<ScanMeter> meter = nullptr);
  // Remembers a path that a scan could not read or cannot sync, and returns it as an Observation
  // for the replica.
  Observation on_problem(ScanProblem problem);
  // Returns reads of the paths that had a problem. A scan skips them if they seem unchanged.
  std::vector<ReadRequest> problems_to_retry() const;
  // Completes the reads that a scan asks for. A file with only a new ctime is hashed after all
  // where a write may have gone unnoticed, because a writer can set the mtime back.
  void prepare_scan_reads(std::vector<ReadRequest>& reads, bool trusts_watcher) const;
  // Returns the paths that could not be read or listed since the last call. The index may lack
  // writes there, although the watcher has reported them.
  UnverifiedSubtrees take_unread() { return std::exchange(unread_, {}); }

 private:
  struct Batch;
  static void run(Batch& batch);
  void finish(Batch& batch);
  void report(const ReadOrder& order, Observation seen, bool is_verified);
  std::optional<std::uint64_t> removal_time(const std::string& path) const;
  void find_closed_directory(Observation& seen);
  void note_problem(const Observation& seen);
  void note_step_back(const DiskState& known, const Observation& seen);
  void do_without_leases();

  const FolderContext& context_;
  const FolderCondition& condition_;
  const std::shared_ptr<const Removals> removals_;
  const Listener listener_;
  HardLinks hard_links_;
  std::set<std::string> problem_paths_;
  UnverifiedSubtrees unread_;
  // Whether file leases (F_SETLEASE) work, which tell if a file is open for writing. Assumed until
  // a read finds otherwise.
  bool has_leases_ = true;
};

}  // namespace syncline
