#include "storage/watch/read_backoff.h"

#include <algorithm>
#include <utility>

namespace syncline {
namespace {

using Pause = ReadBackoff::TimePoint::duration;

constexpr std::uint64_t kLargeFileBytes = 4 << 20;
// Smaller appends are the lines of a log, and not the chunks of an upload.
constexpr std::uint64_t kChunkBytesMin = 64 << 10;
// Any chunk of an upload is read promptly, as long as all those reads add up to less than this.
constexpr std::uint64_t kFreeUploadBytes = 128 << 20;
constexpr unsigned kFreeReads = 4;
constexpr std::size_t kStreaksMax = 4096;
// The changes have stopped after twice the longest gap so far, within these bounds.
constexpr Pause kSilenceMin = std::chrono::milliseconds(250), kSilenceMax = std::chrono::seconds(5);
// Not zero, because the sizes of a fast upload may be measured in the middle of its next chunk.
constexpr Pause kSilenceAfterLastChunk = std::chrono::milliseconds(50);
constexpr Pause kBackoffMax = std::chrono::minutes(1);

}  // namespace

// The last chunk nearly always differs in size from the equal ones before it. If the file is an
// exact multiple of its chunks, nothing marks the last one, so every chunk counts as the last while
// that is cheap.
void ReadBackoff::Chunks::closed_at(std::uint64_t bytes) {
  if (bytes == file_bytes) return;
  const std::uint64_t added = bytes - std::min(bytes, file_bytes);
  file_bytes = bytes;
  const std::uint64_t before = std::exchange(last_bytes, added);
  if (added == before && added >= kChunkBytesMin) usual_bytes = added;
  if (added == 0 || usual_bytes == 0)
    may_be_complete = false;
  else if (added % usual_bytes != 0)
    may_be_complete = before > 0 && before % usual_bytes == 0;
  else
    may_be_complete = bytes / usual_bytes <= 2 * kFreeUploadBytes / bytes;
}

void ReadBackoff::was_read(const std::string& path, std::uint64_t bytes, TimePoint now) {
  if (bytes == 0) return;
  if (bytes < kLargeFileBytes) return forget(path);
  if (files_.size() >= kStreaksMax) files_.clear();
  Streak& streak = files_.try_emplace(path, Streak{now, now, now, {bytes}}).first->second;
  streak.last_read = now;
  streak.reads = std::min(streak.reads + 1, kFreeReads);
}

ReadBackoff::TimePoint ReadBackoff::was_written(const std::string& path,
                                                std::optional<std::uint64_t> closed_bytes,
                                                TimePoint now) {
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
  if (closed_bytes) streak.chunks.closed_at(*closed_bytes);
  if (streak.reads < kFreeReads) return now;
  const Pause backoff = std::min(streak.last_read - streak.began, kBackoffMax);
  const Pause silence = closed_bytes && streak.chunks.may_be_complete
                            ? kSilenceAfterLastChunk
                            : std::clamp(2 * streak.longest_gap, kSilenceMin, kSilenceMax);
  return std::clamp(streak.last_read + backoff, now, now + silence);
}

}  // namespace syncline
