#pragma once
#include <atomic>
#include <string>
#include <vector>

#include "storage/disk/file_system.h"
#include "storage/index/index.h"

namespace syncline {

inline constexpr std::size_t kMaxUnsyncedMatches = 1'000;

// Searches a folder's disk for the files that match a purge's pattern, and that the node does not
// sync. Returns up to kMaxUnsyncedMatches, including the directories that cannot be read. Follows
// no symlink. Adds the names that it has seen to `examined` as it goes. Runs on a worker.
std::vector<std::string> find_unsynced_matches(FileSystem& fs, const IndexReader& index,
                                               FolderId folder, const std::string& pattern,
                                               std::atomic<std::uint64_t>& examined);

}  // namespace syncline
