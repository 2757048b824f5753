#pragma once
#include <map>

#include "node/replica/base/rename_targets.h"
#include "node/replica/history/survey.h"

namespace syncline::core {

// Finds the deleted files that a restore by pattern must skip, because they were only renamed:
// - The file still exists under its new name.
// - Or its renames have led to a directory with more protection. A copy would make it public again,
//   whatever has become of it there.
// Any other renamed file comes back, because ransomware renames a file before it encrypts it.
class RenamedFiles {
 public:
  // Considers the renames since `since_ms`, in ms since 1970. It asks all members, because this
  // node may have joined later. The references must outlive this object.
  RenamedFiles(const FolderScope& folder, const Peers& peers, Survey::Ask ask,
               std::uint64_t since_ms, std::uint64_t timeout_ms, bool awaits_all);

  Survey survey;

  // Takes some of the survey's versions. Call it until it returns true, before contains().
  bool read_some();
  // True if read_some() can go on without waiting for a member.
  bool has_local_work() const { return has_more_; }
  bool contains(const PastVersion& deleted);

 private:
  // What protects the files of one directory, or did so before it was deleted.
  struct Protection {
    bool is_closed = false;  // others cannot enter it
    // The contents of each rule above it, and those that the rule's last change has replaced.
    std::vector<std::array<Hash128, 2>> rules{};
    bool exceeds(const Protection& other) const;
  };
  // About a version that a rename may have made.
  struct Place {
    const Protection* protection = nullptr;
    std::optional<ActorId> deleted_on{};
    auto operator<=>(const Place&) const = default;
  };

  const Protection& protection_of(std::string_view directory);
  bool has_gained_protection(const PastVersion& deleted);

  const FolderScope& folder_;
  bool has_more_ = true, is_read_ = false;
  RenameTargets live_;
  NotedRenameTargets<Place> targets_;
  std::map<std::string, Protection, std::less<>> protections_;  // by directory
};

}  // namespace syncline::core
