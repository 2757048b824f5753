#include "node/daemon/monitoring/disk_gauge.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <uv.h>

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

// Returns all zeros if the disk cannot be measured, and no inodes if it makes them as needed.
static DiskUsage usage_of_disk_at(const std::string& directory) {
  uv_fs_t request;
  const int error = uv_fs_statfs(nullptr, &request, directory.c_str(), nullptr);
  const uv_statfs_t disk = error == 0 ? *static_cast<uv_statfs_t*>(request.ptr) : uv_statfs_t{};
  uv_fs_req_cleanup(&request);
  return {{disk.f_blocks * disk.f_bsize, disk.f_files},
          {disk.f_bavail * disk.f_bsize, disk.f_ffree}};
}

// In bytes, this is the margin that a folder on the same disk leaves to the index.
static bool is_short_for_index(const DiskUsage& disk) {
  constexpr Footprint kPlenty{.bytes = 512 << 20, .inodes = 10'000};
  return !disk.total.percent(10).least(kPlenty).fits(disk.free);
}

DiskGauge::Reading DiskGauge::measure(const std::string& home, const FolderSlots& slots,
                                      const std::vector<FolderId>& folders) {
  Reading reading;
  const DiskUsage home_disk = usage_of_disk_at(home);
  reading.is_index_short = is_short_for_index(home_disk);
  for (const FolderId id : folders) {
    const auto open = slots.get(id);
    if (!open) continue;
    const auto disk = open->fs->usage();
    if (!disk) continue;
    if (reading.least.total == 0 || disk->free.bytes < reading.least.free)
      reading.least = {round_down(disk->free.bytes), disk->total.bytes};
    if (!is_disk_full(*disk)) continue;
    reading.full.push_back(id);
    if (disk->total.bytes == home_disk.total.bytes) reading.is_index_short = false;  // one disk
  }
  return reading;
}

DiskCapacity DiskGauge::read() {
  if (Clock::now() < due_) return latest_.least;
  due_ = WorkScheduler::kNever;
  std::vector<FolderId> ids;
  for (const auto& folder : folders_.all()) ids.push_back(folder->id());
  scheduler_.run(
      "", Priority::bulk,
      [home = home_.path, slots = folders_.slots(), ids] { return measure(home, *slots, ids); },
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

std::string DiskGauge::index_problem() const {
  if (!latest_.is_index_short) return "";
  return fmt::format(
      "the disk of the state directory {} is nearly full, and this server stops when its index "
      "cannot grow; free some space on that disk, and check `df -i` too",
      home_.path);
}

}  // namespace syncline
