#pragma once
#include <cstdint>
#include <optional>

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

// The attributes as this disk has them. They may differ from the version's, for example where its
// owner is unknown. Only a change of these values is an application's change.
struct LocalAttributes {
  std::uint32_t mode = 0, uid = 0, gid = 0;
  std::uint64_t acls = 0, xattrs = 0;  // digests; 0 for none
  bool operator==(const LocalAttributes&) const = default;
};

// What was at a path when it was last observed. Kind::deleted means that nothing was there.
struct DiskState {
  Content content;
  Fingerprint print;
  std::optional<LocalAttributes> local{};  // nullopt if not known
  bool operator==(const DiskState&) const = default;
  bool present() const { return content.kind != Kind::deleted; }
};

}  // namespace syncline
