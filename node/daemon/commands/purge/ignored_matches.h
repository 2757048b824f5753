#pragma once
#include <atomic>
#include <string>
#include <vector>

#include "storage/disk/file_system.h"
#include "storage/index/index.h"

namespace syncline {

inline constexpr std::size_t kMaxUnsyncedMatches = 1'000;

// Searches a folder's disk for the files that match a purge's pattern, and that the node does not
// sync. Returns up to kMaxUnsyncedMatches. These include the directories that may have a match, but
// cannot be read; their paths end in '/'. Follows no symlink, and enters neither other file systems
// nor a private lost+found. Adds the names that it has seen to `examined`. Runs on a worker.
std::vector<std::string> find_unsynced_matches(FileSystem& fs, const IndexReader& index,
                                               FolderId folder, const std::string& pattern,
                                               std::atomic<std::uint64_t>& examined);

}  // namespace syncline
