#pragma once
#include "storage/folder/folder.h"

// The marker, `.syncline/folder`, says to which cluster a folder belongs. Its inode and mtime tell
// the folder from a copy or a restored backup.
//
// The site must not notice the marker, so it is a plain file of the folder's owner. That user can
// forge it: THREATS.md says what that gains.
//
// These functions block on the disk. Only one thread may change the marker.
namespace syncline {

struct Marker {
  Fingerprint fingerprint;
  bool is_strangers = false;  // it belongs neither to the folder's owner nor to the node's user
  bool fits = false;          // it has the owner and modes that write_marker() gives it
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
// Sets the marker's mtime. Fails like read_marker().
Status date_marker(FileSystem& fs, const Folder::Identity& identity, std::int64_t mtime_ns);

}  // namespace syncline
