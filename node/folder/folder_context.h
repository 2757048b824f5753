#pragma once
#include <chrono>
#include <functional>
#include <memory>
#include <mutex>
#include <string>

#include "node/folder/folder_slots.h"
#include "node/folder/unverified_subtrees.h"
#include "node/loop/scheduler.h"
#include "node/replica/api/events.h"
#include "storage/index/index.h"

namespace syncline {

// The settings of one folder, and what its change detection may ask the replica.
struct FolderOptions {
  FolderId id = 1;
  std::string name;
  std::string path;
  std::string store_in_home;  // see FileSystem::open_store(); "" keeps the store in the folder
  Folder::Identity identity;
  const HashKey* key = nullptr;  // must outlive the folder's tasks
  bool strict = false;           // see Folder::configure()
  bool paused = false;           // starts paused
  AttributeOptions attributes = kOnlyModesAndTimes;
  std::uint32_t missing_percent = 50;  // ScanOptions::missing_percent
  std::chrono::seconds rescan{3600};   // between two full scans
  // Returns true while the index cannot be written. Events would only pile up then.
  std::function<bool()> is_held_up = [] { return false; };
  // Fails if `path` is no directory that the node may begin to sync: see
  // check_writable_directory().
  std::function<Status()> check_path = [] { return Status{}; };
  // The Replica's methods of these names.
  std::function<bool()> is_disposable = [] { return false; };
  std::function<std::size_t()> scan_backlog = [] { return 0U; };  // of its PathTable
  std::function<std::string(const std::string& path)> shown = std::identity{};
  std::function<bool()> is_busy = [] { return false; };
  std::function<std::string(const std::string& after)> forget_disk;
  // Holds the folder while it is open.
  std::shared_ptr<FolderSlot> slot = std::make_shared<FolderSlot>();
  // Held while the marker is advanced or replaced.
  std::shared_ptr<std::mutex> marker_mutex = std::make_shared<std::mutex>();
};

// What all parts of a ChangeDetector work with. It holds no state of theirs.
struct FolderContext {
  FolderOptions options;
  WorkScheduler& scheduler;
  Index& index;
  Kv& kv;                           // below `index`; scans read it on their own thread
  std::function<void(Event)> tell;  // queues an event for the replica
};

// Whether a folder is in service. The ChangeDetector writes it, and its parts read it.
struct FolderCondition {
  enum class Pause : std::uint8_t { no, paused, resuming };
  Pause pause = Pause::no;
  std::string stopped;  // why nothing is synced; empty while the folder is in service
  // The marker has gone from the open folder. Perhaps everything is being removed, so only a full
  // scan may report absences.
  bool absences_unverified = false;
  // Advances whenever the scans are cancelled. Tells the reads of the present scans from older
  // ones.
  std::uint64_t scan_generation = 1;
  bool scanning = false;          // a scan is wanted or running, or its reads are
  bool scan_awaited = true;       // the replica waits for a ScanFinished
  UnverifiedSubtrees unverified;  // until the scans have ended
};

}  // namespace syncline
