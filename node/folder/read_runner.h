#pragma once
#include <set>
#include <vector>

#include "node/folder/folder_context.h"
#include "node/folder/hard_links.h"
#include "storage/watch/removals.h"
#include "storage/watch/scanner.h"

namespace syncline {

// Returns whether `seen` may be a part of a file that an application is still writing: no lease
// tells, nobody has closed the file, and it changed recently. `known` was at the path before.
bool may_be_half_written(FileSystem& fs, const ReadRequest& request, const DiskState& known,
                         const Observation& seen);

// Tells the replica that the paths could not be read, because their folder is not in service.
void refuse_reads(const ReadPaths& reads, const std::function<void(Event)>& tell);

// Has workers do the reads that the replica orders for one folder, and tells it what they found as
// Observed events. Decides nothing about their order. Loop thread.
class ReadRunner {
 public:
  struct Listener {
    // A path is missing, and so is the marker. `is_news`: the watcher or a scan has found that,
    // and not the retry of an apply or a peer's question.
    std::function<void(bool is_news)> absence_unverified;
    // A file was deleted, or replaced by an older one, at this time in milliseconds since 1970.
    std::function<void(std::uint64_t ms)> stepped_back;
    std::function<void()> ignore_file_touched;
    // Passes the watcher's waiting events to the replica. Returns false if more are left.
    std::function<bool()> drain_events;
  };

  // `context` and `condition` must outlive the runner.
  ReadRunner(const FolderContext& context, const FolderCondition& condition,
             std::shared_ptr<const Removals> removals, Listener listener);

  // Every order leads to one Observed event.
  void start(std::shared_ptr<OpenFolder> folder, ReadPaths reads);
  // Returns what the replica has to know of a path that a scan could not read or cannot sync.
  Observation on_problem(ScanProblem problem);
  // Returns reads of the paths that had a problem. A scan skips them if they seem unchanged.
  std::vector<ReadRequest> problems_to_retry() const;

 private:
  struct Batch;
  static void run(Batch& batch);
  void finish(Batch& batch);
  void report(const ReadOrder& order, Observation seen, bool is_believed);
  void note_problem(const Observation& seen);
  void note_step_back(const DiskState& known, const Observation& seen);
  void do_without_leases();

  const FolderContext& context_;
  const FolderCondition& condition_;
  const std::shared_ptr<const Removals> removals_;
  const Listener listener_;
  HardLinks hard_links_;
  std::set<std::string> problem_paths_;
  bool has_leases_ = true;  // until a read finds otherwise
};

}  // namespace syncline
