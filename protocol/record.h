#pragma once
#include <cstdint>
#include <string>
#include <string_view>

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
  // Files, directories, symlinks: since the Unix epoch; an attribute, never the clock.
  std::int64_t mtime_ns = 0;
  std::string target{};  // symlinks: where to; values: the payload
  Bytes metadata{};      // owner, ACLs and extended attributes, encoded; see protocol/metadata.h
  bool operator==(const Content&) const = default;
};

// True if the loser is a file or symlink that differs from the winner in its data or its mode.
bool worth_a_conflict(const Content& winner, const Content& loser);

// One version of one path. It is the same on every node, and never changes.
struct Record {
  FolderId folder = 0;
  std::string path{};  // relative to the folder; see is_canonical_path()
  Content content{};
  Dot dot{};                // who wrote it
  VersionVector context{};  // the earlier versions of this path that the writer had seen
  Hlc hlc{};                // above that of everything in `context`
  Hash128 base{};           // hash of the content this replaced, a tag (PROTOCOL.md), or zero
  Bytes extensions{};       // fields of later releases: stored and forwarded unchanged
  bool operator==(const Record&) const = default;
};

// Orders the versions of one path totally. The live version is the greatest ever written.
inline bool newer(const Record& a, const Record& b) {
  return a.hlc != b.hlc ? a.hlc > b.hlc : a.dot > b.dot;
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
// Returns "a/b" for "a/b/c", and "" for "a". The result points into `path`.
std::string_view parent_path(std::string_view path);

}  // namespace syncline
