#pragma once
#include <string>

#include "storage/disk/file_system.h"
#include "storage/index/index.h"

// When an fsync fails, the disk has lost data that the page cache still shows. No read can tell the
// damaged files from the others until the file system has been mounted again. So the folder stays
// stopped until then, and afterwards counts as an outdated copy, whose files lose to the cluster's.
//
// Call these functions on the loop thread. The caller commits the index.
namespace syncline {

// Returns an id that changes whenever the page cache of `fs` is known to have been dropped: at a
// reboot, and also at a new mount if the system provides FileSystem::mount_id(). It has at most 64
// bytes.
std::string page_cache_id(FileSystem& fs);

// Records that a sync of `fs`, the folder's disk, has failed. Sets TreeMark::unsynced, so that the
// failure is still known after a restart.
void record_failed_sync(Index& index, FolderId id, FileSystem& fs, const Error& why);

// Fails with Error::refused if a sync of the folder has failed, and `fs` may still have the page
// cache of that time. The message says what has happened, and what to do.
Status check_mounted_again(const Index& index, FolderId id, FileSystem& fs);

}  // namespace syncline
