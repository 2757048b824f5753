#pragma once
#include <chrono>
#include <functional>
#include <memory>
#include <mutex>
#include <string>

#include "node/folder/context/folder_slots.h"
#include "node/folder/context/life_cycle.h"
#include "node/folder/context/unverified_subtrees.h"
#include "node/loop/scheduler.h"
#include "node/replica/api/copy_lookup.h"
#include "node/replica/api/events.h"
#include "node/replica/api/queue_limits.h"
#include "protocol/cache_rules.h"
#include "storage/index/index.h"

namespace syncline {

// The settings of one folder, and what its change detection may ask the replica.
struct FolderOptions {
  FolderId id = 1;
  std::string name;
  std::string path;
  std::string server;  // the name of this node, for advice
  // The place in the state directory for the folder's *store* (its incoming files and past
  // versions). With "", the store stays inside the folder. See FileSystem::open_store().
  std::string store_in_state_dir;
  Folder::Identity identity;
  QueueLimits queues;
  const HashKey* key = nullptr;  // must outlive the folder's tasks
  bool strict = false;           // syncs each received file before it becomes visible
  bool paused = false;           // starts paused
  AttributeOptions attributes = kOnlyModesAndTimes;
  std::uint32_t missing_percent = 50;  // a scan that finds a larger share missing stops the folder
  std::chrono::seconds rescan{3600};   // the interval between full scans
  // Returns true while the index cannot be written. Scans do not start then, because their results
  // would only pile up in memory.
  std::function<bool()> is_index_stalled = [] { return false; };
  // Opens the directory at `path`, if it may be this folder. See open_folder_directory(). The
  // second function is for an administrator's command, and also makes the directory the folder's
  // own.
  std::function<Result<std::shared_ptr<FileSystem>>()> open_directory, adopt_directory;
  // Fails if `path` is not a directory that the node is allowed to sync. See
  // check_writable_directory().
  std::function<Status()> check_path = [] { return Status{}; };
  // These call the Replica's methods of the same names, for this folder.
  std::function<bool()> is_disposable = [] { return false; };
  std::function<CacheRules()> caches = [] { return CacheRules(); };
  std::function<std::size_t()> scan_backlog = [] { return 0U; };  // PathTable::scan_backlog()
  std::function<std::string(const std::string& path)> shown = std::identity{};
  std::function<bool()> is_busy = [] { return false; };
  std::function<std::string(const std::string& after, const CopyLookup&)> forget_disk;
  // Holds the folder while it is open.
  std::shared_ptr<FolderSlot> slot = std::make_shared<FolderSlot>();
  // Locked while the folder's marker file (.syncline/folder, which identifies it) is replaced, or
  // its mtime is set.
  std::shared_ptr<std::mutex> marker_mutex = std::make_shared<std::mutex>();
};

// The settings and services that all parts of a ChangeDetector share.
struct FolderContext {
  FolderOptions options;
  WorkScheduler& scheduler;
  Index& index;
  Kv& kv;                           // the database under `index`; scans read it on their own thread
  std::function<void(Event)> tell;  // queues an event for the replica
};

// Whether a folder is in service. The ChangeDetector writes it, and its parts read it.
struct FolderCondition {
  LifeState state = LifeState::opening;
  // The marker file has disappeared from the open folder. The whole folder may be being removed, so
  // only a full scan may report deletions.
  bool absences_unverified = false;
  // Is incremented whenever the scans are cancelled. Each read that a scan requests carries this
  // number, so that the reads of cancelled scans can be recognised.
  std::uint64_t scan_generation = 1;
  // Where the watcher may have missed writes; cleared after the scans.
  UnverifiedSubtrees unverified;
};

}  // namespace syncline
