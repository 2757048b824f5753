#include "node/daemon/monitoring/disk_gauge.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <bit>

namespace syncline {

constexpr std::chrono::seconds kDiskGaugeInterval{5};

// Keeps about three digits. Otherwise every line in a log would cause a report to all members.
static std::uint64_t round_down(std::uint64_t bytes) {
  const int dropped = static_cast<int>(std::bit_width(bytes >> 10));
  return bytes >> dropped << dropped;
}

// XFS refuses writes while it still reports some free blocks.
static bool is_disk_full(const DiskUsage& disk) {
  constexpr Footprint kLeastUsable{.bytes = 1 << 20, .inodes = 1};
  return !disk.total.percent(1).least(kLeastUsable).fits(disk.free);
}

DiskGauge::Reading DiskGauge::measure(const FolderSlots& slots,
                                      const std::vector<FolderId>& folders) {
  Reading reading;
  for (const FolderId id : folders) {
    const auto open = slots.get(id);
    if (!open) continue;
    const auto disk = open->fs->usage();
    if (!disk) continue;
    if (reading.least.total == 0 || disk->free.bytes < reading.least.free)
      reading.least = {round_down(disk->free.bytes), disk->total.bytes};
    if (is_disk_full(*disk)) reading.full.push_back(id);
  }
  return reading;
}

DiskCapacity DiskGauge::read() {
  if (Clock::now() < due_) return latest_.least;
  due_ = WorkScheduler::kNever;
  std::vector<FolderId> ids;
  for (const auto& folder : folders_.all()) ids.push_back(folder->id());
  scheduler_.run(
      "", Priority::bulk, [slots = folders_.slots(), ids] { return measure(*slots, ids); },
      [this](Reading reading) {
        latest_ = std::move(reading);
        due_ = Clock::now() + kDiskGaugeInterval;
      });
  return latest_.least;
}

// The node stays ready: the disks of a farm fill at the same time, and readers need no space.
std::string DiskGauge::problem() const {
  std::vector<std::string> paths;
  for (const auto& folder : folders_.all())
    if (is_full(folder->id())) paths.push_back(folder->path());
  if (paths.empty()) return "";
  return fmt::format(
      "the disk is full, so the site's writes to {} may fail; free some space outside the folder",
      fmt::join(paths, ", "));
}

}  // namespace syncline
