#include "storage/kv/reserve.h"

#include <algorithm>
#include <filesystem>

#include "storage/kv/file.h"

namespace syncline {

constexpr std::uint64_t kReserveFileBytes = 1 << 20;
constexpr std::uint64_t kMinReserveFiles = 6, kMaxReserveFiles = 256;

Reserve::Reserve(std::string directory) : directory_(std::move(directory)) {
  std::error_code ignored;
  while (std::filesystem::exists(path_of(files_), ignored)) ++files_;
}

std::string Reserve::path_of(std::size_t file) const {
  return directory_ + "/reserve-" + std::to_string(file);
}

void Reserve::refill(std::uint64_t database_bytes) {
  std::error_code error;
  const std::uint64_t wanted =
      std::min(kMinReserveFiles + database_bytes / 4 / kReserveFileBytes, kMaxReserveFiles);
  const std::lock_guard lock(mutex_);
  // The start spends files through an object of its own.
  while (files_ > 0 && !std::filesystem::exists(path_of(files_ - 1), error)) --files_;
  while (files_ > wanted) std::filesystem::remove(path_of(--files_), error);
  if (files_ == wanted) return;
  const std::uint64_t free_bytes = std::filesystem::space(directory_, error).available;
  if (error || free_bytes < 2 * (wanted - files_) * kReserveFileBytes) return;
  while (files_ < wanted && allocate_file(path_of(files_), kReserveFileBytes)) ++files_;
  std::filesystem::remove(path_of(files_), error);  // the one that has failed
}

bool Reserve::release(std::size_t kept_files) {
  const std::lock_guard lock(mutex_);
  if (files_ <= kept_files) return false;
  std::error_code ignored;
  std::filesystem::remove(path_of(--files_), ignored);
  return true;
}

}  // namespace syncline
