#include "node/daemon/sync_recovery.h"

#include <spdlog/spdlog.h>

namespace syncline {

constexpr std::size_t kMaxParallelRereads = 4;

void SyncRecovery::sync_failed(const Error& error, const std::vector<Bytes>& keys) {
  std::string problem =
      error.message + "; recent files are read again to check that they are on the disk";
  if (problem_ != problem) spdlog::error("{}", problem);
  problem_ = std::move(problem);
  for (auto& [folder, path] : driver_.index().files_of(keys)) {
    driver_.replica().mark_unsynced(folder, path);
    unsynced_.insert({folder, std::move(path)});
  }
}

void SyncRecovery::reread() {
  while (reading_ < kMaxParallelRereads && !unsynced_.empty()) {
    const PathKey key = std::move(unsynced_.extract(unsynced_.begin()).value());
    const auto folder = folders_.slots()->get(key.folder);
    const PathEntry* entry = driver_.index().peek(key.folder, key.path);
    if (!folder || !entry || !entry->disk) continue;
    ++reading_;
    const DiskState known = entry->disk->state;
    const auto read = [=] { return folder->folder->hash_on_disk(key.path, known); };
    scheduler_.run(key.path, Priority::bulk, read, [=, this](const auto& found) {
      --reading_;
      driver_.replica().was_read(key.folder, key.path, known, found, current_time());
      driver_.post(Tick{});
      reread();
    });
  }
  if (reading_ == 0) problem_.clear();
}

}  // namespace syncline
