#pragma once
#include <optional>

#include "storage/folder/folder.h"
#include "storage/index/index.h"

namespace syncline::core {

using Seen = Observation::State;

// What is known about the time at which an application removed a path. If neither field is set, the
// removal is dated now.
struct RemovalTime {
  bool offline = false;  // the first scan has found it, so the time is unknown
  std::optional<std::uint64_t> reported_ms{};  // when the watcher reported it, in ms since 1970
  bool may_be_lost = false;  // perhaps no application has removed it; see PowerLoss::may_be_lost()
  bool with_directory = false;    // the path has gone because a directory above it has
  bool in_new_directory = false;  // likewise, but an application has made that directory anew
};

// The result of reading a path, together with the path's entry in the index. The steps of the
// Observer pass it along, and keep `entry` up to date when they change the index.
struct PathObservation {
  const Observation& seen;
  PathEntry entry;
  // Found by the first scan: the change happened at an unknown time, while nobody watched.
  bool offline = false;
  // Set if a crash interrupted the node while it replaced this path, and the path now has neither
  // the old nor the new version. The application that wrote it may have seen either. The value is
  // the new version's timestamp.
  std::optional<Hlc> interrupted{};
  bool may_be_torn = false;  // a power loss may have left the file incomplete
  bool in_old_copy = false;  // the file comes from a restored backup or a server image
  // Set once DirectoryRemovals has deleted, in several slices, the entries of the directory that
  // used to be at the path. The value is the time of those deletions.
  std::optional<RemovalTime> emptied{};

  const std::string& path() const { return seen.path; }
  const Content& content() const { return seen.disk.content; }
  bool is_present() const { return seen.state == Seen::present; }
  bool is_absent() const { return seen.state == Seen::absent; }
  bool is_directory() const { return is_present() && content().kind == Kind::directory; }
  bool has_other_inode() const {
    return entry.disk && entry.disk->state.fingerprint.inode != seen.disk.fingerprint.inode;
  }
  // True if the read has established what is at the path.
  bool is_conclusive() const {
    return is_present() || is_absent() || seen.state == Seen::unchanged;
  }
};

// Returns what a read would report if it found `state` at the path.
inline Observation observation_of(const std::string& path, const DiskState& state = {}) {
  Observation seen;
  seen.state = state.present() ? Seen::present : Seen::absent;
  seen.path = path;
  seen.disk = state;
  return seen;
}

}  // namespace syncline::core
