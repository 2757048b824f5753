#pragma once
#include "protocol/arrival.h"
#include "protocol/limits.h"
#include "protocol/messages.h"
#include "protocol/priority.h"

// Decides the priority of all work on versions and their contents. A new upload never waits behind
// bulk work, whatever its size. All functions are pure.
namespace syncline::core {

// A file above this size is downloaded in turns with other files, so that no photo has to wait for
// a whole video.
inline constexpr std::uint64_t kMaxUninterruptedBytes = 16 << 20;
// Until its first scan has ended, a node marks all its versions as found by that scan (found_ms()),
// even new uploads. A file counts as an upload if it was found at most this long after its mtime.
inline constexpr std::uint64_t kFoundAtOnceMs = 2'000;

// Classifies a version by the record alone, so that its writer and every receiver agree. `now_ms`
// is the wall clock. A file with a recent mtime is an upload. One with an old mtime was probably
// renamed or imported, and is bulk work.
inline Priority priority_of(const Record& version, std::uint64_t now_ms) {
  if (version.revision) return Priority::background;
  const Content& content = version.content;
  const auto written_ms =
      static_cast<std::uint64_t>(std::max<std::int64_t>(content.mtime_ns, 0)) / 1'000'000;
  if (was_found_by_scan(version)) {
    const auto found = found_ms(version);
    const bool is_upload =
        content.kind == Kind::file && written_ms <= *found && *found - written_ms <= kFoundAtOnceMs;
    if (!is_upload) return Priority::background;
  }
  if (content.kind != Kind::file) return Priority::ordinary;
  return written_ms + limits::clock_ahead_ms >= now_ms ? Priority::awaited : Priority::bulk;
}

// Classifies a job by the number of bytes that it reads or writes.
inline Priority priority_of_size(std::uint64_t bytes) {
  return bytes > limits::range_bytes ? Priority::bulk : Priority::ordinary;
}

// True for a new upload that is too large to be sent in one message with its version, such as a
// photo.
inline bool is_large_upload(const Record& version, std::uint64_t now_ms) {
  return version.content.size > limits::inline_content_bytes &&
         priority_of(version, now_ms) == Priority::awaited;
}

// Fresh downloads of one kind neither crowd out another kind nor take its turns, however many
// directories they have. The rest are small files, and those with an old mtime, which `mv` and
// `rsync -a` bring by the thousand. Every kind gets turns, because an import can have recent
// mtimes, too.
enum class TransferKind : std::uint8_t { photo, video, rest };

inline TransferKind transfer_kind_of(const Record& version, std::uint64_t now_ms) {
  if (!is_large_upload(version, now_ms)) return TransferKind::rest;
  return version.content.size > kMaxUninterruptedBytes ? TransferKind::video : TransferKind::photo;
}

// Classifies the download of a version that has just arrived. A very large file that is not a new
// upload is bulk work, because it comes from a new server's first sync or from an import.
inline Priority priority_of_fresh_transfer(const Record& version, std::uint64_t now_ms) {
  const bool is_prompt =
      version.content.size <= kMaxUninterruptedBytes || is_large_upload(version, now_ms);
  return is_prompt ? Priority::ordinary : Priority::bulk;
}

// Classifies the transfer of a file that a user's request waits for. Priority::awaited uses the
// same channel (*lane*) of the connection as session files, so a very large file must not get that
// priority, or it would delay them.
inline Priority priority_of_awaited_transfer(std::uint64_t bytes) {
  return bytes > kMaxUninterruptedBytes ? Priority::ordinary : Priority::awaited;
}

// Classifies a short job before or after a transfer, such as the rename into the tree. As an
// ordinary job it would queue behind all the small files of a burst.
inline Priority priority_of_short_job(Priority transfer) {
  return transfer < Priority::bulk ? Priority::awaited : Priority::ordinary;
}

// True if requested content is to be sent on the connection's lane for small messages, which is
// normally the faster one. `pushed_bytes` is the amount of unacknowledged data that was pushed to
// the same peer on that lane. If that is high, the lane is congested, and the bulk lane is faster.
inline bool is_served_urgently(const Want::Item& want, std::size_t pushed_bytes) {
  constexpr std::size_t burst_bytes = 4 << 20;
  return want.urgent && pushed_bytes < burst_bytes;
}

}  // namespace syncline::core
