#include "node/daemon/disk_gauge.h"

#include <bit>

namespace syncline {

constexpr std::chrono::seconds kDiskGaugeInterval{5};

// Keeps about three digits. Otherwise every line in a log would cause a report to all members.
static std::uint64_t round_down(std::uint64_t bytes) {
  const int dropped = static_cast<int>(std::bit_width(bytes >> 10));
  return bytes >> dropped << dropped;
}

static DiskRoom least_room(const FolderSlots& slots, const std::vector<FolderId>& folders) {
  DiskRoom least;
  for (const FolderId id : folders) {
    const auto open = slots.get(id);
    if (!open) continue;
    const auto disk = open->fs->usage();
    if (disk && (least.total == 0 || disk->free.bytes < least.free))
      least = {round_down(disk->free.bytes), disk->total.bytes};
  }
  return least;
}

DiskRoom DiskGauge::read() {
  if (Clock::now() < due_) return latest_;
  due_ = WorkScheduler::kNever;
  std::vector<FolderId> ids;
  for (const auto& folder : folders_.all()) ids.push_back(folder->id());
  scheduler_.run(
      "", Priority::bulk, [slots = folders_.slots(), ids] { return least_room(*slots, ids); },
      [this](DiskRoom room) {
        latest_ = room;
        due_ = Clock::now() + kDiskGaugeInterval;
      });
  return latest_;
}

}  // namespace syncline
