#pragma once
#include <string>

#include "storage/disk/file_system.h"

namespace syncline {

// A directory in a folder's store for the files that one command removes or replaces. The node
// keeps it once the command has acted. The methods block on the disk, and pass on the errors of
// FileSystem, whose store must be open. Thread-safe.
class SetAside {
 public:
  // `name` is the directory's name in the store. It is created with its first file.
  explicit SetAside(const std::string& name);

  // Moves the entry at `path` out of the tree.
  Status move(FileSystem& fs, const std::string& path) const;
  // Copies the file or symlink `from`, and gives the copy the relative path `as`. A file keeps its
  // owner, mode and mtime. The copy is durable only after the next FileSystem::sync_all().
  Status copy(FileSystem& fs, const std::string& from, const std::string& as) const;
  // Creates the directory now. Fails with Error::exists if somebody else has made it.
  Status create(FileSystem& fs) const;
  // Removes the directory as far as possible. Only for copies whose originals are still in place,
  // and only if create() has succeeded, because the site may have planted other users' files here.
  void discard(FileSystem& fs) const;
  // True if the directory has something at `path`; "" stands for anything.
  bool has(FileSystem& fs, const std::string& path) const;
  // Returns the directory's absolute path. `root` is that of the folder.
  std::string location(const FileSystem& fs, const std::string& root) const;

 private:
  std::string make_parents(FileSystem& fs, const std::string& path) const;

  std::string directory_;
};

}  // namespace syncline
