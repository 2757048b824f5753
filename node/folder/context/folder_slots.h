#pragma once
#include <functional>
#include <map>
#include <memory>
#include <mutex>

#include "storage/disk/file_system.h"
#include "storage/folder/folder.h"

namespace syncline {

// A folder and its file system. Running tasks share it, and so keep it open.
struct OpenFolder {
  std::shared_ptr<FileSystem> fs;
  std::unique_ptr<Folder> folder;
};

// Holds a folder while it is open, else null. It may outlive the ChangeDetector. Thread-safe.
class FolderSlot {
 public:
  std::shared_ptr<OpenFolder> get() const;
  void put(std::shared_ptr<OpenFolder> folder);

 private:
  mutable std::mutex mutex_;
  std::shared_ptr<OpenFolder> folder_;
};

// The slots of all of the node's folders. Thread-safe.
class FolderSlots {
 public:
  void put(FolderId folder, std::shared_ptr<FolderSlot> slot);
  void erase(FolderId folder);
  std::shared_ptr<OpenFolder> get(FolderId folder) const;
  // sync() flushes every open folder to its disk. It calls `failed`, on the caller's thread, for
  // each folder whose sync fails, and returns one of those errors.
  using Failed = std::function<void(FolderId folder, const Error& why)>;
  Status sync(const Failed& failed);

 private:
  mutable std::mutex mutex_;
  std::map<FolderId, std::shared_ptr<FolderSlot>> slots_;
};

}  // namespace syncline
