#pragma once
#include "storage/folder/folder.h"

namespace syncline {

// Renames the file `from`, whose content has `hash`, to its name in .syncline/versions. If that
// name is taken, syncs the file first: a power loss must not swap durable bytes for a torn copy.
Status move_to_versions(FileSystem& fs, std::string_view from, const Hash128& hash);

// The bytes of conflicts' losers in versions/, one file per content. Thread-safe for different
// contents. Calls block on the disk.
class VersionFiles {
 public:
  explicit VersionFiles(Folder::Impl& folder) : f_(folder) {}

  // Reads up to limits::message_bytes of a content in versions/ or history/.
  Result<SharedBytes> read(const Hash128& hash, std::uint64_t offset, std::size_t size);
  // Returns whether the content is here. With `verify`, hashes it and removes a corrupt file.
  bool has(const Hash128& hash, bool verify = false);
  Status drop(const Hash128& hash);
  // After a crash the list may have files that no conflict refers to.
  Result<std::vector<Hash128>> list();
  // Moves a finished staging file in.
  Status take_staged(const Hash128& hash);
  // Stages a verified copy of a content in versions/ or history/.
  Status stage(const Hash128& hash);

 private:
  Folder::Impl& f_;
};

}  // namespace syncline
