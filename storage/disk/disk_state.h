#pragma once
#include <cstdint>

#include "protocol/record.h"

namespace syncline {

// Identifies one state of a file without reading it. A write, chmod or replacement changes at least
// one field. Times are nanoseconds since the Unix epoch.
struct Fingerprint {
  std::uint64_t inode = 0;
  std::uint64_t size = 0;
  std::int64_t mtime_ns = 0;
  // Zero if the fingerprint was taken so soon after a write that a second write could leave the
  // same timestamps. Negated after a power loss if the file may not have been synced.
  std::int64_t ctime_ns = 0;
  // A racy fingerprint equals no real one, so the file is read again.
  bool racy() const { return ctime_ns <= 0; }
  bool operator==(const Fingerprint&) const = default;
};

// What was at a path when it was last observed. Kind::deleted means that nothing was there.
struct DiskState {
  Content content;
  Fingerprint print;
  bool operator==(const DiskState&) const = default;
  bool present() const { return content.kind != Kind::deleted; }
};

}  // namespace syncline
