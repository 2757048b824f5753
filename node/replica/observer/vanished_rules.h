#pragma once
#include <map>

#include "node/replica/ledger/folder_scope.h"

namespace syncline::core {

// Decides when the deletion of an access rule (see protocol/access_rule.h) is published. `rm -r`
// may remove the rule long before its directory, and that must not look as if somebody had lifted
// the protection. So the deletion waits until it is clear that the directory stays. If the
// directory goes, DirectoryRemovals publishes the rule's deletion with it.
class VanishedRules {
 public:
  // `folder` must outlive this object.
  explicit VanishedRules(FolderScope& folder) : folder_(folder) {}

  void on(const WatchEvent& event);
  // Returns the monotonic time at which the path has to be read again, if the result of its read
  // must not be published yet.
  std::optional<std::uint64_t> postponement(const Observation& seen);
  // True if the watcher has just reported that a directory above the rule was removed or renamed.
  // An application may have made that directory anew since.
  bool has_lost_directory(const std::string& rule) const;
  void tick();

 private:
  // Monotonic times.
  struct Wait {
    std::uint64_t since_ms = 0, last_deletion_ms = 0, last_read_ms = 0;
    bool has_gone = false;  // the directory itself
  };

  Wait& wait_in(const std::string& directory);
  void note_departure(const WatchEvent& event);

  FolderScope& folder_;
  // By directory. Each has a read or a scan in the PathTable, or has had one a moment ago.
  std::map<std::string, Wait, std::less<>> waits_;
  std::uint64_t swept_ms_ = 0;
};

}  // namespace syncline::core
