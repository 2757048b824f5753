#pragma once
#include <map>

#include "node/folder/change_detector.h"
#include "node/folder/file_jobs.h"
#include "node/folder/new_directories.h"

namespace syncline {

// Hands the replica's file jobs to workers, and their outcomes back as FileDone events. Tells each
// folder's ChangeDetector which changes are this node's own. Loop thread.
class JobRunner {
 public:
  using FindFolder = std::function<ChangeDetector*(FolderId)>;  // null: this node has none such
  // `tell` queues an event for the replica. Destroy `scheduler` right after the runner.
  JobRunner(WorkScheduler& scheduler, FindFolder find, std::function<void(Event)> tell,
            std::shared_ptr<JobWorker> worker = std::make_shared<JobWorker>());

  // Every job leads to one FileDone. A job for a folder that is not open fails.
  void start(FileJob job);
  // To be called when the replica has taken all queued events.
  void outcomes_taken();

 private:
  void finish(const FileJob& job, FileOutcome outcome);

  WorkScheduler& scheduler_;
  const FindFolder find_;
  const std::function<void(Event)> tell_;
  const std::shared_ptr<JobWorker> worker_;
  NewDirectories new_directories_;
  std::map<FolderId, std::vector<std::string>> applied_;  // their FileDone is still queued
};

}  // namespace syncline
