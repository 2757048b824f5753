#pragma once
#include "node/replica/ledger/folder_scope.h"
#include "node/replica/observer/intent_log.h"
#include "node/replica/observer/path_observation.h"

namespace syncline::core {

// Recognises what an earlier run was doing in this folder when it was killed. See IntentLog.
class CrashRecovery {
 public:
  CrashRecovery(FolderScope& folder, IntentLog& log)
      : folder_(folder), log_(log), open_(log.take_interrupted(folder.id)) {}

  bool has_intents() const { return !open_.applies.empty(); }
  bool has_intent(const std::string& path) const { return open_.applies.contains(path); }
  bool has_intent_below(const std::string& directory) const;
  // Returns what the interrupted applies were to put at the path.
  std::vector<Content> targets_of(const std::string& path) const;

  // Ends the path's intents. Returns true if one of them explains the observation. Otherwise may
  // update PathObservation::entry and set PathObservation::interrupted.
  bool explain(PathObservation& observation);
  // Follows a file that has moved with its directory. Returns true if the observation must be
  // dropped: nothing follows from an old name's absence before the new name has been read.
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
