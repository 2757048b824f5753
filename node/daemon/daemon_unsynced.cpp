#include <fmt/format.h>
#include <spdlog/spdlog.h>

#include "node/daemon/daemon.h"

// A disk tells once that it has lost what it was given: the next sync succeeds, and the system's
// cache shows the files whole until it forgets them.
namespace syncline {

namespace {

constexpr std::size_t kMaxParallelRereads = 4;

}  // namespace

void Daemon::unsynced(const Error& error, const std::vector<Bytes>& keys) {
  std::string problem =
      error.message +
      "; what was written last does not count as durable until it has been read from the disk";
  if (sync_problem_ != problem) spdlog::error("{}", problem);
  sync_problem_ = std::move(problem);
  for (auto& [folder, path] : index_->files_of(keys)) {
    replica_->doubt(folder, path);
    unsynced_.insert({folder, std::move(path)});
  }
}

// Once a sync has succeeded; some at a time, behind everything else.
void Daemon::read_unsynced() {
  while (reading_unsynced_ < kMaxParallelRereads && !unsynced_.empty()) {
    const PathKey key = std::move(unsynced_.extract(unsynced_.begin()).value());
    const auto folder = open_folders_->get(key.folder);
    const PathEntry* entry = index_->peek(key.folder, key.path);
    if (!folder || !entry || !entry->disk) continue;
    ++reading_unsynced_;
    executor_.run(key.path, true, [this, folder, key, known = entry->disk->state] {
      loop_.post([this, key, known, found = folder->folder->hash_on_disk(key.path, known)] {
        --reading_unsynced_;
        replica_->was_read(key.folder, key.path, known, found, now());
        tell(Tick{});
        read_unsynced();
      });
    });
  }
  if (reading_unsynced_ == 0) sync_problem_.clear();
}

}  // namespace syncline
