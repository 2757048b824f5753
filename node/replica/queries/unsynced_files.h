#pragma once
#include <map>

#include "node/replica/api/path_key.h"
#include "node/replica/tree/tree.h"

namespace syncline::core {

// Files that were not durable when a sync failed. The next sync succeeds without their bytes. Such
// a file counts as durable only after it has been read from the disk, or written again.
class UnsyncedFiles {
 public:
  UnsyncedFiles(const Ledger& ledger, Trees& trees, Durability& durability)
      : ledger_(ledger), trees_(trees), durability_(durability) {}

  // See Replica::mark_unsynced() and Replica::was_read().
  void add(const PathKey& key);
  void on_read(const PathKey& key, const DiskState& known, const Result<Hash128>& found);

  // True if what was at the path when `ticket` was issued survives a power loss.
  bool is_durable(const PathKey& key, Durability::Ticket ticket);
  // False for a folder that has stopped by itself: it may come back without its latest files.
  bool can_become_durable(FolderId folder) const;

 private:
  struct File {
    DiskState state;
    bool refetched = false;
    Durability::Ticket rewritten = 0;
  };

  const Ledger& ledger_;
  Trees& trees_;
  Durability& durability_;
  std::map<PathKey, File> files_;
};

}  // namespace syncline::core
