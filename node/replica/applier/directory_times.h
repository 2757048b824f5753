#pragma once
#include "node/replica/applier/renames.h"

namespace syncline::core {

// Sets back the mtimes of directories that our own changes have disturbed (Races::dirty_times).
class DirectoryTimes {
 public:
  DirectoryTimes(FolderScope& folder, const Tasks& tasks, Renames& renames, PathTimers& dirty)
      : folder_(folder), tasks_(tasks), renames_(renames), dirty_(dirty) {}

  void tick();

 private:
  void on_restored(const std::string& path, const Result<Fingerprint>& print);

  FolderScope& folder_;
  const Tasks& tasks_;
  Renames& renames_;
  PathTimers& dirty_;
};

}  // namespace syncline::core
