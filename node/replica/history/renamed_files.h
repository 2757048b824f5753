#pragma once
#include <map>

#include "node/replica/base/rename_targets.h"
#include "node/replica/history/folder_history.h"

namespace syncline::core {

// Finds the deleted files that a restore by pattern must skip, because they were only renamed:
// - The file still exists under its new name.
// - Or it has gone on into a private directory. A copy would make it public again, whatever has
//   become of it there.
// Any other renamed file comes back, because ransomware renames a file before it encrypts it.
class RenamedFiles {
 public:
  // Considers the renames since `since_ms`, in ms since 1970. `history` must outlive this object.
  RenamedFiles(const FolderHistory& history, std::uint64_t since_ms)
      : history_(history), after_(age_position(since_ms)) {}

  // Reads a page of this node's history. Call it until it returns true, before contains().
  bool read_page();
  bool contains(const PastVersion& deleted);

 private:
  std::string_view private_directory_above(std::string_view path);
  bool has_private_copy(const Record& file);

  const FolderHistory& history_;
  std::optional<Bytes> after_;  // a position by age; nullopt once all pages have been read
  RenameTargets live_, past_;
  std::map<std::string, std::string, std::less<>> private_directories_;  // by a directory in them
  std::set<std::pair<Hash128, std::string_view>> private_copies_;  // points into the map above
};

}  // namespace syncline::core
