#pragma once
#include "protocol/arrival.h"
#include "protocol/limits.h"
#include "protocol/priority.h"

namespace syncline::core {

// Classifies a version by the record alone, so that its writer and every receiver agree. `now_ms`
// is the wall clock. A renamed file is told from an upload by its old mtime.
inline Priority priority_of(const Record& version, std::uint64_t now_ms) {
  if (version.revision || found_ms(version)) return Priority::background;
  const Content& content = version.content;
  if (content.kind != Kind::file) return Priority::ordinary;
  const auto written_ms =
      static_cast<std::uint64_t>(std::max<std::int64_t>(content.mtime_ns, 0)) / 1'000'000;
  return written_ms + limits::clock_ahead_ms >= now_ms ? Priority::awaited : Priority::bulk;
}

// Classifies a job that reads or writes so many bytes of a content.
inline Priority priority_of_size(std::uint64_t bytes) {
  return bytes > limits::range_bytes ? Priority::bulk : Priority::ordinary;
}

}  // namespace syncline::core
