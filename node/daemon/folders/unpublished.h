#pragma once
#include "node/daemon/folders/folders.h"

// Finds what is on this disk but in no log. Another member can confirm only the logs, so its answer
// to a drain says nothing about these paths. Loop thread.
namespace syncline {

// What a caller promises about the files of this server. Each promise includes the ones above it.
enum class Promise : std::uint8_t {
  drain,     // the disk stays: only paths that cannot be read or synced, or are withheld, count
  wait,      // also mounts, and root's private directories
  leave,     // also open files
  hand_over  // also paused folders, and the changes in a receive-only folder
};

// True while a read has found a file open for writing, and waits for its close.
bool has_open_files(const Folders& folders, const ReplicaDriver& driver);

// Returns "PATH (WHY)" for each path at or below `directory` that would break the promise. An open
// file counts once it has been open for `open_ms`. Blocks like check_published().
std::vector<std::string> unpublished_in(const LocalFolder& folder, const ReplicaDriver& driver,
                                        Promise promise, std::uint64_t open_ms = 0,
                                        const std::string& directory = "");
// Like the above, for all folders.
std::vector<std::string> unpublished_in(const Folders& folders, const ReplicaDriver& driver,
                                        Promise promise, std::uint64_t open_ms = 0);

// Fails with Error::refused if some paths would break the promise. The message counts them and
// names the first few. Ignored paths, devices, sockets and FIFOs do not count. Blocks for one stat
// of each path that has had a problem.
Status check_published(const Folders& folders, const ReplicaDriver& driver, Promise promise);
// Like the above with Promise::hand_over, but files that are still open do not count.
Status check_closed_files_published(const Folders& folders, const ReplicaDriver& driver);
// Like the first, for one directory of one folder ("": all of it).
Status check_published(const LocalFolder& folder, const std::string& directory,
                       const ReplicaDriver& driver, Promise promise);

}  // namespace syncline
