#include "storage/disk/disk_probe.h"

#include <fmt/format.h>

namespace syncline {

static Result<std::int64_t> probe_with_file(FileSystem& fs, const std::string& path) {
  constexpr std::uint32_t kUnusualMode = 0604;
  constexpr std::int64_t kCoarsestNs = 2'000'000'000, kOnEveryStepNs = 800'000'000 * kCoarsestNs;
  const auto refuse = [](const char* why) {
    return fail(Error::Code::refused,
                fmt::format("its file system {}: move the folder to ext4, XFS or Btrfs", why));
  };
  (void)fs.remove_file(path);  // left by a crash, or planted as a link before .syncline was ours
  const auto finds_twin = [&] {
    return fs.stat(fmt::format("{}/PROBE", kOwnDirectory)).has_value();
  };
  const bool had_twin = finds_twin();
  const auto file = fs.open_new(path, 0600);
  if (!file) return std::unexpected(file.error());
  if (!had_twin && finds_twin()) return refuse("treats 'a' and 'A' as the same name");
  (void)(*file)->set_attributes(kUnusualMode, std::nullopt);  // some disks fail, others pretend
  const auto stat = (*file)->set_attributes(std::nullopt, kOnEveryStepNs - 1).and_then([&] {
    return (*file)->stat();
  });
  if (!stat) return std::unexpected(stat.error());
  if (stat->mode != kUnusualMode) return refuse("does not store file modes");
  const std::int64_t grain_ns = kOnEveryStepNs - stat->fingerprint.mtime_ns;
  if (grain_ns < 1 || grain_ns > kCoarsestNs) return refuse("does not store modification times");
  return grain_ns;
}

Result<std::int64_t> probe_disk(FileSystem& fs) {
  const std::string path = fmt::format("{}/probe", kOwnDirectory);
  const bool made_directory = fs.make_directory(kOwnDirectory, 0700).has_value();
  auto grain_ns = probe_with_file(fs, path);
  (void)fs.remove_file(path);
  if (made_directory) (void)fs.remove_directory(kOwnDirectory);
  return grain_ns;
}

}  // namespace syncline
