#pragma once
#include <string>
#include <vector>

#include "node/home/home.h"

// A node syncs the folders that have a path in config.toml. HOME/folders.json has their ids, and
// says which is the first, and which are paused or being removed.
namespace syncline {

// Returns the form of `path` by which the node opens a folder: absolute, and without "..". Symlinks
// stay in it, so that the node follows a deploy that points `current` to another release, and so
// that the site cannot have its own symlink resolved. The path need not exist: its disk may not be
// mounted yet.
std::string lasting_path(const std::string& path);

// Returns the name of the node's first folder: the one that commands and new servers use unless
// another is named. It is `original` until that folder has been removed.
std::string first_folder_name(const std::string& home, const std::string& original);

// Returns the node's folders, beginning with its first. `original` is the folder that the node was
// set up with. Each has its lasting_path(). Fails with Error::invalid, naming the file.
Result<std::vector<HomeFolder>> load_folders(const std::string& home, const JoinFolder& original,
                                             const Config& config);

// Replaces folders.json atomically. The first of `folders` that stays becomes the first folder.
Status save_folder_states(const std::string& home, const std::vector<HomeFolder>& folders);

// Returns what config.toml says about a folder now, or the defaults.
Result<FolderSettings> read_folder_settings(const std::string& home, const std::string& name);
// Changes a folder's path, mode and durability in config.toml, atomically. See with_folder().
Status write_folder_settings(const std::string& home, const std::string& name,
                             const FolderSettings& settings);

// Returns the canonical form of the absolute `path`, if this node can sync it. It must be a
// writable directory. It must not overlap the home, one of the given folders, or the folder of
// another node. Fails with Error::not_found or Error::refused. A read-only mount passes, which
// is enough for a dry run: call check_writable_directory() before writing.
Result<std::string> usable_folder(const std::string& path, const std::string& home,
                                  const std::vector<HomeFolder>& folders);

}  // namespace syncline
