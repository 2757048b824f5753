#pragma once
#include "storage/disk/file_system.h"

namespace syncline {

// Renames the file `from`, whose content has `hash`, to its name in .syncline/versions. If that
// name is taken, syncs the file first: a power loss must not swap durable bytes for a torn copy.
Status move_to_versions(FileSystem& fs, std::string_view from, const Hash128& hash);

}  // namespace syncline
