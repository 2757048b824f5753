#pragma once
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <set>

#include "storage/disk/file_system.h"
#include "storage/folder/folder.h"
#include "storage/watch/watcher.h"

namespace syncline {

// A folder and the file system under it, shared with jobs under way.
struct OpenFolder {
  std::unique_ptr<FileSystem> fs;
  std::unique_ptr<Folder> folder;
  std::shared_ptr<WatchAhead> watch_ahead{};  // null: it cannot be watched
};

// The folder as it is open now, or was last; null: it never was. Whoever holds it may ask after the
// runner has gone. Thread-safe.
class FolderSlot {
 public:
  std::shared_ptr<OpenFolder> get() const;
  void put(std::shared_ptr<OpenFolder> folder);

 private:
  mutable std::mutex mutex_;
  std::shared_ptr<OpenFolder> folder_;
};

// Those of all folders that the node has. Thread-safe.
class FolderSlots {
 public:
  void put(FolderId folder, std::shared_ptr<FolderSlot> slot);
  void erase(FolderId folder);
  std::shared_ptr<OpenFolder> get(FolderId folder) const;
  // Folder::sync() of all that are open; one of their errors. `lasts` hears of one that has failed
  // before, too. From one thread.
  using Failed = std::function<void(FolderId folder, const Error& why)>;
  Status sync(const Failed& lasts);

 private:
  mutable std::mutex mutex_;
  std::map<FolderId, std::shared_ptr<FolderSlot>> slots_;
  std::set<FolderId> failed_;  // at the last sync()
};

}  // namespace syncline
