#pragma once
#include "node/replica/api/events.h"
#include "storage/folder/folder.h"

namespace syncline {

// Does one job's work in `folder`, and returns the outcome for its FileDone event:
//   ApplyJob                          ApplyResult
//   ReadJob, MakeDeltaJob             Result<SharedBytes>
//   StageProgressJob                  StageProgress
//   StageWrite/Finish/Copy/Delta/VersionJob, DropVersionJob
//                                     Result<Staged>; the signature only of a finished file that is
//                                     large enough to have one
//   HasVersionJob                     bool
// Blocks for as long as the disk does. Thread-safe, as Folder is: the caller keeps the order of
// each strand.
FileOutcome run_job(Folder& folder, const FileJob& job);

// Does jobs on worker threads. The simulator overrides it to let applications interfere.
class JobWorker {
 public:
  virtual ~JobWorker() = default;
  virtual FileOutcome run(Folder& folder, const FileJob& job) { return run_job(folder, job); }
};

}  // namespace syncline
