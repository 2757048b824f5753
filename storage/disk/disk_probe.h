#pragma once
#include "storage/disk/file_system.h"

namespace syncline {

// Tries a POSIX disk with a temporary file in .syncline, and returns its time grain in nanoseconds.
// Fails with Error::refused if the disk ignores case or keeps no modes: the node would publish the
// results of that as an application's changes. Any other error means that the disk gave no answer.
Result<std::int64_t> probe_disk(FileSystem& fs);

}  // namespace syncline
