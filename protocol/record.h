#pragma once
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>

#include "protocol/hlc.h"
#include "protocol/ids.h"
#include "protocol/version_vector.h"

namespace syncline {

enum class Kind : std::uint8_t {
  deleted = 0,  // a tombstone
  file = 1,
  directory = 2,
  symlink = 3,
  value = 4,  // data of the cluster itself (kClusterFolder only), carried in `target`
};

// What a version of a path is, without who wrote it.
struct Content {
  Kind kind = Kind::deleted;
  Hash128 hash{};          // files: HashKey::hash() of all bytes
  std::uint64_t size = 0;  // files: bytes
  std::uint32_t mode = 0;  // files and directories: permission bits (07777)
  // Files and symlinks: since the Unix epoch; an attribute, never the clock.
  std::int64_t mtime_ns = 0;
  std::string target{};  // symlinks: where to; values: the payload
  Bytes metadata{};      // owner, ACLs and extended attributes, encoded; see protocol/metadata.h
  bool operator==(const Content&) const = default;
};

// True if the loser is a file or symlink that differs from the winner in its data or its mode.
bool worth_a_conflict(const Content& winner, const Content& loser);

// Why a version was written.
enum class Cause : std::uint8_t {
  edit,     // an application has changed the path
  revival,  // a live path needs this directory
  restore,  // an administrator has brought it back; it raises no mass-change alarm
  repeat,   // a tombstone that repeats a collected one; it is no deletion by its writer
  merge,    // see merge_attributes()
  loss,     // stands in for a version whose bytes no member had; `base` names those bytes
};

// The time and the name of the version that has written some data.
struct Origin {
  Hlc hlc{};
  Dot dot{};
  auto operator<=>(const Origin&) const = default;
};

// Marks a version that brings no new data, such as a chmod. It stands in for its origin: it wins
// and loses against other data exactly as its origin does.
struct Revision {
  Origin origin{};
  std::uint32_t mode_bits = 0;   // that have changed since the origin
  Dot mode_by{}, metadata_by{};  // the latest changes since the origin; zero for none
  bool operator==(const Revision&) const = default;
};

// One version of one path. It is the same on every node, and never changes.
struct Record {
  FolderId folder = 0;
  std::string path{};  // relative to the folder; see is_canonical_path()
  Content content{};
  Dot dot{};                // who wrote it
  VersionVector context{};  // the earlier versions of this path that the writer had seen
  Hlc hlc{};                // above that of everything in `context`
  Hash128 base{};           // hash of the content this replaced, or zero
  Bytes extensions{};       // fields of later releases: stored and forwarded unchanged
  Cause cause = Cause::edit;
  std::optional<Revision> revision{};
  bool operator==(const Record&) const = default;
};

// `version` is a Record or an OnDisk.
template <class Version>
Origin origin_of(const Version& version) {
  return version.revision ? version.revision->origin : Origin{version.hlc, version.dot};
}

// Returns the version whose writer answers for the record's data. A merge is nobody's work.
inline const Dot& author_of(const Record& record) {
  return record.cause == Cause::merge && record.revision ? record.revision->origin.dot : record.dot;
}

// Orders the versions of one path totally. The live version is the greatest ever written.
inline bool newer(const Record& a, const Record& b) {
  return std::tuple(origin_of(a), a.hlc, a.dot) > std::tuple(origin_of(b), b.hlc, b.dot);
}

// A losing version that the winner's writer had not seen. It is replicated like a record, under its
// own dot. Its key is the loser's folder, path and dot, so nodes that detect it independently
// agree. Once resolved, it stays resolved.
struct Conflict {
  Record loser{};
  Dot winner{};  // as known to the node that detected it; for display only
  Hlc detected{};
  bool resolved = false;
  Dot dot{};           // of this entry's latest state
  Bytes extensions{};  // as in Record
  bool operator==(const Conflict&) const = default;
};

// True if `a` replaces `b`, another state of the same conflict.
inline bool newer(const Conflict& a, const Conflict& b) {
  return a.resolved != b.resolved ? a.resolved : a.dot > b.dot;
}

// The path of the folder's root directory. Its record holds only attributes.
inline constexpr std::string_view kRootPath = ".";

// True for kRootPath, and for a relative path within the limits. Its components are separated by
// '/', hold no NUL, and are not empty, "." or "..".
bool is_canonical_path(std::string_view path);
// Returns the number of components: 3 for "a/b/c".
std::size_t depth_of(std::string_view path);
// Returns "a/b" for "a/b/c", and "" for "a". The result points into `path`.
std::string_view parent_path(std::string_view path);

}  // namespace syncline
