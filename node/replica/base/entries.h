#pragma once
// Predicates on paths and index entries that every part of the core uses.
#include <optional>
#include <string>
#include <string_view>

#include "protocol/attributes.h"
#include "protocol/subtree.h"
#include "storage/index/index.h"

namespace syncline::core {

// What is on the disk at a path, according to the index. Only a `version` has an id in OnDisk::dot.
// For the last two cases, the dot is zero.
enum class Shown : std::uint8_t {
  nothing,
  version,      // the version OnDisk::dot
  unpublished,  // a local change in a receive-only folder
  // Something that belongs to no version, and is not to be published: a damaged file, or a
  // directory that the node has created for a file that arrived before the directory's version.
  placeholder,
};

inline Shown shown(const PathEntry& entry) {
  if (!entry.disk) return Shown::nothing;
  if (entry.disk->dot.seq > 0) return Shown::version;
  return entry.held == Held::unpublished ? Shown::unpublished : Shown::placeholder;
}
inline bool shows_version(const PathEntry& entry) { return shown(entry) == Shown::version; }

inline OnDisk placeholder(const DiskState& state) { return {state, {}, {}, {}}; }
inline OnDisk as_version(const DiskState& state, const Record& version) {
  return {state, version.dot, version.context, version.hlc, version.revision};
}
// Records `state` as being `version` if the data and all attributes match. Otherwise records it as
// a placeholder, so that the version is still applied.
inline OnDisk as_version_if_equal(const DiskState& state, const Record& version) {
  return state.content == version.content ? as_version(state, version) : placeholder(state);
}

// How the disk relates to the path's *live* version, which is the winner among all known versions.
enum class PathState : std::uint8_t {
  vacant,   // the path does not exist, and nothing waits to be removed
  current,  // the disk shows the live version
  pending,  // the live version has yet to be applied to the disk
  held,     // deliberately not synced; PathEntry::held says why
};

inline PathState state_of(const PathEntry& entry) {
  if (entry.held != Held::no) return PathState::held;
  if (entry.behind()) return PathState::pending;
  return shows_version(entry) ? PathState::current : PathState::vacant;
}

// Both return Kind::deleted where there is nothing.
inline Kind disk_kind(const PathEntry& e) {
  return e.disk ? e.disk->state.content.kind : Kind::deleted;
}
inline Kind live_kind(const PathEntry& e) { return e.live ? e.live->content.kind : Kind::deleted; }

inline bool is_on_disk(const PathEntry& e) { return disk_kind(e) != Kind::deleted; }
inline bool is_leaf_on_disk(const PathEntry& e) {
  return is_on_disk(e) && disk_kind(e) != Kind::directory;
}
// True for a file or symlink of which no server has a version; see OldFiles.
inline bool is_local_leaf(const PathEntry& e) {
  return !e.live && e.held == Held::no && is_leaf_on_disk(e);
}
inline bool exists(const PathEntry& e) { return live_kind(e) != Kind::deleted; }
inline bool has_tombstone(const PathEntry& e) { return e.live && !exists(e); }
inline DiskState disk_state(const PathEntry& e) { return e.disk ? e.disk->state : DiskState{}; }

inline bool same_bytes(const Content& a, const Content& b) {
  return a.kind == Kind::file && b.kind == Kind::file && a.hash == b.hash && a.size == b.size;
}

inline std::string parent_of(std::string_view path) { return std::string(parent_path(path)); }

// The page size for callers that iterate over many entries of the index.
inline constexpr std::size_t kPageEntries = 1000;

// Calls `visit(path, entry)` for the entries below `directory` until it returns true. Returns
// whether it did.
template <class Visit>
bool any_below(const Index& index, FolderId folder, std::string_view directory, Visit visit) {
  for (std::string after;;) {
    const auto page = index.below(folder, directory, after, kPageEntries);
    if (page.empty()) return false;
    for (const auto& [path, entry] : page) {
      if (visit(path, entry)) return true;
    }
    after = page.back().first;
  }
}

// True if the pending version only changes the attributes of the version on disk, and the result is
// `content`. This is worth checking because a deployment runs the same `chown -R` on every server,
// so that the disk often has the new attributes before the node applies them.
inline bool is_revised_to(const PathEntry& e, const Content& content) {
  return e.pending() && shows_version(e) && e.live->revision && e.live->cause == Cause::edit &&
         origin_of(*e.live) == origin_of(*e.disk) && e.live->content == content;
}

}  // namespace syncline::core
