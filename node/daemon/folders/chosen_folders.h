#pragma once
#include "node/daemon/folders/folders.h"

namespace syncline {

// Returns the folder with this name, or all folders if `name` is empty. Fails like
// Folders::named(). Loop thread.
inline Result<std::vector<FolderId>> chosen_folders(const Folders& folders,
                                                    const std::string& name) {
  std::vector<FolderId> ids;
  if (!name.empty()) {
    const auto folder = folders.named(name);
    if (!folder) return std::unexpected(folder.error());
    ids.push_back((*folder)->id());
    return ids;
  }
  for (const auto& folder : folders.all())
    if (!folder->home.removing) ids.push_back(folder->id());
  return ids;
}

}  // namespace syncline
