#pragma once
#include <cstdint>
#include <optional>

#include "protocol/record.h"

namespace syncline {

// Identifies one state of a file without reading it. A write, chmod or replacement changes at least
// one field. Times are nanoseconds since the Unix epoch.
struct Fingerprint {
  // What an equal stat proves. Only an exact fingerprint equals that of a stat, so a file with any
  // other is read again.
  enum class Trust : std::uint8_t {
    unknown,  // nobody has taken a stat, and the other fields mean nothing
    racy,     // the file may have been written since, without a change of these fields
    exact,
  };
  std::uint64_t inode = 0;
  std::uint64_t size = 0;
  std::int64_t mtime_ns = 0;
  std::int64_t ctime_ns = 0;
  Trust trust = Trust::unknown;

  bool is_known() const { return trust != Trust::unknown; }
  bool is_exact() const { return trust == Trust::exact; }
  void make_racy() {
    if (is_known()) trust = Trust::racy;
  }
  // Compares all but the ctime, which a rename or a chmod changes, too.
  bool same_but_for_ctime(const Fingerprint& other) const {
    return inode == other.inode && size == other.size && mtime_ns == other.mtime_ns;
  }
  // True if the stat `now` shows no change. The ctime counts only for an exact fingerprint.
  bool fits(const Fingerprint& now) const {
    return same_but_for_ctime(now) && (!is_exact() || ctime_ns == now.ctime_ns);
  }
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
  Fingerprint fingerprint;
  std::optional<LocalAttributes> local{};  // nullopt if not known
  bool operator==(const DiskState&) const = default;
  bool present() const { return content.kind != Kind::deleted; }
};

}  // namespace syncline
