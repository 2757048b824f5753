#pragma once
#include "storage/folder/folder.h"

namespace syncline {

// Renames the file `from`, whose contents have `hash`, to its name in versions/. If that name
// exists, fsyncs `from` first, so that a power loss cannot leave an incomplete copy in the place of
// a good one.
Status move_to_versions(FileSystem& fs, std::string_view from, const Hash128& hash);

// The contents of the losing versions of conflicts, in the node's private directory versions/, one
// file for each hash. Thread-safe for different hashes. Calls block on the disk.
class VersionFiles {
 public:
  explicit VersionFiles(Folder::Impl& folder) : folder_(folder) {}

  // Reads up to limits::message_bytes of a content in versions/ or history/.
  Result<SharedBytes> read(const Hash128& hash, std::uint64_t offset, std::size_t size);
  // Returns whether the content is here. With `verify`, hashes it and removes a corrupt file.
  bool has(const Hash128& hash, bool verify = false);
  Status drop(const Hash128& hash);
  // Lists the hashes in versions/. After a crash, some may belong to no conflict.
  Result<std::vector<Hash128>> list();
  // Moves the verified file with this hash from staging/, where downloads are assembled, to
  // versions/.
  Status take_staged(const Hash128& hash);
  // Copies contents from versions/ or history/ to staging/ and verifies them, so that
  // Folder::apply() can use them.
  Status stage(const Hash128& hash);

 private:
  Folder::Impl& folder_;
};

}  // namespace syncline
