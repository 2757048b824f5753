#pragma once
#include <string>
#include <vector>

#include "node/home/home.h"

// HOME/folders.json stores the results of `syncline folder add`, `pause` and `remove`.
namespace syncline {

// Returns the node's folders, beginning with `first`. Resolves symlinks in the paths that exist.
// Fails with Error::invalid, naming the file.
Result<std::vector<HomeFolder>> load_folders(const std::string& home, const JoinFolder& first,
                                             const FolderConfig& settings);

// Replaces the file atomically.
Status save_folders(const std::string& home, const std::vector<HomeFolder>& folders);

// Returns the canonical form of the absolute `path`, if this node can sync it. It must be a
// writable directory. It must not overlap the home, one of the given folders, or the folder of
// another node. Fails with Error::not_found or Error::refused. A read-only mount passes, for it
// may be the service's sandbox: call check_writable_directory() before writing.
Result<std::string> usable_folder(const std::string& path, const std::string& home,
                                  const std::vector<HomeFolder>& folders);

}  // namespace syncline
