#include "storage/watch/read_backoff.h"

#include <algorithm>

#include "protocol/limits.h"

namespace syncline {
namespace {

using Pause = ReadBackoff::TimePoint::duration;

constexpr std::uint64_t kLargeFileBytes = 4 << 20;
// A smaller file backs off only after this much reading. An upload in chunks of 256 KiB or more
// becomes a large file before that, so its first chunks are still replicated at once.
constexpr std::uint64_t kFreeGrowthBytes = 32 << 20;
constexpr unsigned kFreeReads = 4;
constexpr std::size_t kStreaksMax = 4096;
// The changes have stopped after twice the longest gap so far, within these bounds.
constexpr Pause kSilenceMin = std::chrono::milliseconds(250), kSilenceMax = std::chrono::seconds(5);
constexpr Pause kBackoffMax = std::chrono::minutes(1);

}  // namespace

bool ReadBackoff::keeps_growing(const std::string& path, std::uint64_t bytes, TimePoint now) {
  if (bytes <= limits::inline_content_bytes) return false;  // every user's request waits for these
  if (growing_.size() >= kStreaksMax) growing_.clear();
  Growth& growth = growing_[path];
  const bool has_paused = !is_large(path) && now - growth.last_read > kSilenceMax;
  if (has_paused || bytes < growth.size) growth = {};
  if (bytes > growth.size) growth.read_bytes += bytes;
  growth.size = bytes;
  growth.last_read = now;
  return growth.read_bytes > kFreeGrowthBytes;
}

void ReadBackoff::was_read(const std::string& path, std::uint64_t bytes, TimePoint now) {
  if (bytes == 0) return;
  if (bytes < kLargeFileBytes && !keeps_growing(path, bytes, now)) return forget(path);
  if (files_.size() >= kStreaksMax) files_.clear();
  Streak& streak = files_.try_emplace(path, Streak{now, now, now}).first->second;
  streak.last_read = now;
  streak.reads = std::min(streak.reads + 1, kFreeReads);
}

ReadBackoff::TimePoint ReadBackoff::was_written(const std::string& path, TimePoint now) {
  const auto found = files_.find(path);
  if (found == files_.end()) return now;
  Streak& streak = found->second;
  const Pause gap = now - streak.last_write;
  if (gap > kSilenceMax) {
    files_.erase(found);
    return now;
  }
  streak.last_write = now;
  streak.longest_gap = std::max(streak.longest_gap, gap);
  if (streak.reads < kFreeReads) return now;
  const Pause backoff = std::min(streak.last_read - streak.began, kBackoffMax);
  const Pause silence = std::clamp(2 * streak.longest_gap, kSilenceMin, kSilenceMax);
  return std::clamp(streak.last_read + backoff, now, now + silence);
}

}  // namespace syncline
