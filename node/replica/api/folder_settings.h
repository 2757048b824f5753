#pragma once
#include <cstdint>
#include <string>

#include "node/replica/api/folder_mode.h"
#include "node/replica/api/history_policy.h"
#include "storage/disk/disk_traits.h"

namespace syncline {

// When a received file is synced to disk. `group` makes it visible at once and syncs many files
// together. `strict` syncs each file before it becomes visible.
enum class DurabilityMode : std::uint8_t { group, strict };

// How this node syncs one folder: the section [folders.NAME] of config.toml.
struct FolderSettings {
  std::string path{};  // absolute; empty while this node does not sync the folder
  DurabilityMode durability = DurabilityMode::group;
  FolderMode mode = FolderMode::send_receive;
  AttributeOptions attributes{};
  HistoryPolicy history{};
  std::string health_page{};  // the URL that shows whether the folder's site is alive, or empty
  bool operator==(const FolderSettings&) const = default;
};

}  // namespace syncline
