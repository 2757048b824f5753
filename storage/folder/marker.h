#pragma once
#include "storage/folder/folder.h"

// The marker, `.syncline/folder`, says to which cluster a folder belongs. Its inode and mtime tell
// the folder from a copy or a restored backup.
//
// The site must not notice the marker, so the marker belongs to the folder's owner. That user could
// forge it. So a *seal* stands beside it: a symlink of the node's user, which `chmod -R` skips. A
// marker that belongs to the node's user needs no seal.
//
// These functions block on the disk. Only one thread may change the marker.
namespace syncline {

struct Marker {
  Fingerprint print;     // of the seal, if there is one
  bool is_ours = false;  // no application can have made or dated what `print` describes
  bool fits = false;     // it is ours, and has the owner and modes that write_marker() gives it
};

// Creates the marker unless it exists. Fails with Error::exists if it names another identity.
Status create_marker(FileSystem& fs, const Folder::Identity& identity);
// Removes the marker if it names `identity`.
Status remove_marker(FileSystem& fs, const Folder::Identity& identity);
// Fails with Error::not_found if the marker is missing or damaged, and with Error::refused if it
// names another identity.
Result<Marker> read_marker(FileSystem& fs, const Folder::Identity& identity);
// Puts a new marker in the place of whatever is there. Waits for no sync. Call it after
// FileSystem::open_store().
Status write_marker(FileSystem& fs, const Folder::Identity& identity, std::int64_t mtime_ns);
// Sets the mtime of marker and seal. Makes neither of them.
Status date_marker(FileSystem& fs, const Folder::Identity& identity, std::int64_t mtime_ns);

}  // namespace syncline
