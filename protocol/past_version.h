#pragma once
#include "protocol/codec.h"

namespace syncline {

// A version that is not live any more. Times are milliseconds since 1970: see arrival_ms().
struct PastVersion {
  static constexpr std::uint64_t kStillLive = UINT64_MAX;  // as `until_ms`

  Record record{};                          // a tombstone says that the path did not exist
  std::uint64_t from_ms = 0, until_ms = 0;  // the version was live in [from_ms, until_ms)
  ActorId replaced_on{};                    // the writer of its successor
  Kind replaced_by = Kind::deleted;
  bool has_bytes = false;  // on the node that stores or sends this value
  // Only with `has_bytes`, and never stored: a restore takes no further space on that node's disk.
  bool is_at_hand = false;
  bool operator==(const PastVersion&) const = default;
};

// Selects the versions that were live at some moment from `first_ms` to `last_ms`, both included.
struct Period {
  std::uint64_t first_ms = 0, last_ms = UINT64_MAX;
  bool overlaps(const PastVersion& v) const {
    return v.from_ms <= last_ms && v.until_ms > first_ms;
  }
  // True if the version's successor came after `first_ms`, and not after `last_ms`.
  bool has_replaced(const PastVersion& v) const {
    return v.until_ms > first_ms && v.until_ms <= last_ms;
  }
  bool operator==(const Period&) const = default;
};

// False if the record says all that is needed to restore the content.
inline bool needs_bytes(const Content& content) {
  return content.kind == Kind::file && content.size > 0;
}

void write(Writer& w, const PastVersion& v);
PastVersion read_past_version(Reader& r);

}  // namespace syncline
