#pragma once
#include "node/replica/ledger/folder_scope.h"
#include "node/replica/observer/intent_log.h"
#include "node/replica/observer/path_observation.h"

namespace syncline::core {

// Recognises what an earlier run was doing in this folder when it was killed, so that the node's
// own unfinished work is not published as an application's change. Before each apply (a job that
// brings a version to the disk), that run saved the planned change as an *intent* in the IntentLog.
// An apply's intent stays open until its path has been read, and a directory rename's until the
// first scan has ended.
class CrashRecovery {
 public:
  CrashRecovery(FolderScope& folder, IntentLog& log)
      : folder_(folder), log_(log), open_(log.take_interrupted(folder.id)) {}

  bool has_intents() const { return !open_.applies.empty(); }
  bool has_intent(const std::string& path) const { return open_.applies.contains(path); }
  bool has_intent_below(const std::string& directory) const;
  IntentLog::Slots held_slots() const { return {open_.applies.size(), open_.renames.size()}; }
  // Returns what the interrupted applies were to put at the path.
  std::vector<Content> targets_of(const std::string& path) const;

  // Ends the path's intents, if the read has established what is at the path. Returns true if the
  // observation is the result of an interrupted apply, so that there is nothing to publish.
  // Otherwise it may update PathObservation::entry and set PathObservation::interrupted.
  bool explain(PathObservation& observation);
  // Updates the index for a path that an interrupted directory rename has moved. Returns true if
  // the observation must be dropped: it shows an old name to be absent, whose entry is needed until
  // the new name has been read.
  bool follow_rename(PathObservation& observation);

  void forget(const std::string& path);
  void forget_all();
  void on_scan_finished();

 private:
  bool adopt(PathObservation& observation, const Record& target);

  FolderScope& folder_;
  IntentLog& log_;
  IntentLog::Interrupted open_;
};

}  // namespace syncline::core
