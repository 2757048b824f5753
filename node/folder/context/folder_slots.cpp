#include "node/folder/context/folder_slots.h"

#include <utility>

namespace syncline {

std::shared_ptr<OpenFolder> FolderSlot::get() const {
  const std::lock_guard lock(mutex_);
  return folder_;
}

void FolderSlot::put(std::shared_ptr<OpenFolder> folder) {
  const std::lock_guard lock(mutex_);
  folder_ = std::move(folder);
}

void FolderSlots::put(FolderId folder, std::shared_ptr<FolderSlot> slot) {
  const std::lock_guard lock(mutex_);
  slots_[folder] = std::move(slot);
}

void FolderSlots::erase(FolderId folder) {
  const std::lock_guard lock(mutex_);
  slots_.erase(folder);
}

std::shared_ptr<OpenFolder> FolderSlots::get(FolderId folder) const {
  const std::lock_guard lock(mutex_);
  const auto it = slots_.find(folder);
  return it == slots_.end() ? nullptr : it->second->get();
}

Status FolderSlots::sync(const Failed& failed) {
  std::map<FolderId, std::shared_ptr<OpenFolder>> open;
  {
    const std::lock_guard lock(mutex_);
    for (const auto& [id, slot] : slots_) open[id] = slot->get();
  }
  Status all;
  for (const auto& [id, folder] : open) {
    const Status synced = folder ? folder->folder->sync() : Status{};
    if (synced) continue;
    failed(id, synced.error());
    all = synced;
  }
  return all;
}

}  // namespace syncline
