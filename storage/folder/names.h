#pragma once
#include <optional>
#include <string>
#include <string_view>

#include "protocol/ids.h"

// Builds and parses the names of the node's working files in a folder's store, the private
// directory with staging/ (entries on their way into or out of the folder), versions/ (losing
// versions of conflicts) and history/ (past versions). See FORMAT.md. These paths all begin with
// ".syncline/", and FileSystem redirects them if the store is outside the folder. Hashes and
// numbers are hexadecimal. The node leaves files alone whose names do not parse.
namespace syncline::folder_names {

inline constexpr std::string_view kMarker = ".syncline/folder";
// A symlink beside a marker that release 1.1 has written. The index has its inode for the marker's.
inline constexpr std::string_view kSeal = ".syncline/folder.seal";
inline constexpr std::string_view kStaging = ".syncline/staging";
inline constexpr std::string_view kVersions = ".syncline/versions";
inline constexpr std::string_view kHistory = ".syncline/history";

// Returns where other programs find the working file `name`: an absolute path, or one relative to
// the folder. `store` is FileSystem::store_path().
std::string located(std::string_view store, std::string_view name);

// New entries are built in this many subdirectories of staging/, in turn. That spreads them over an
// ext4 disk, and keeps workers from waiting for one directory's lock.
inline constexpr unsigned kBuildingDirectories = 64;
std::string building_directory(unsigned i);  // i < kBuildingDirectories
// The inverse of building_directory(). `name` is only the last component of the path.
std::optional<unsigned> parse_building_directory(std::string_view name);

std::string staged(const Hash128& hash);    // a complete file that this process has verified
std::string part(const Hash128& hash);      // a download that is incomplete or not verified yet
std::string progress(const Hash128& hash);  // records how much of part() has arrived
std::string version(const Hash128& hash);
std::string past(const Hash128& hash);        // the contents of a past version, in history/
std::string orphan_note(const Hash128& tag);  // describes a write to an already replaced file
std::string building(std::uint64_t n);        // a file, symlink or directory being built

// The fields in the name of a staging entry that is exchanged with a visible one. The name belongs
// to the new entry before the exchange, and to the old one afterwards. After a crash, `new_inode`
// tells which of the two it is, and `old_hash` tells whether an application has changed the old
// one.
struct Swap {
  std::uint64_t n = 0;
  bool keep_old = false;        // the old content belongs in versions/
  std::uint64_t new_inode = 0;  // 0 for a deletion
  Hash128 new_hash, old_hash;   // for a symlink, the hash of its target
  std::string path;             // in the synced folder; "" if it does not fit into the name
  bool to_history = false;      // the old content belongs in history/
  // True if the old file must be put back after a power loss (ApplyRequest::undoable). For a
  // rename, `path` is then the old path.
  bool undoable = false;
};
std::string swap(const Swap& swap);
// True if the path is short enough to be included in the name, whatever the other fields are.
bool fits_every_swap(std::string_view path);

// Returns `path` if it can be that of an entry in the synced folder, and otherwise "". The site may
// have written to the store, so every path that is found there must pass through this function.
std::string checked_path(std::string path);

// A parsed name from staging/.
struct Found {
  enum class What { staged, part, progress, building, swap, orphan_note } what = What::building;
  Hash128 hash;  // for an `orphan_note`, the tag in its name
  Swap swap;     // for `building`, only `n` is set
};
// Parses the last component of `name`. Returns nullopt for a name that is not ours.
std::optional<Found> parse(std::string_view name);
std::optional<Hash128> parse_hash(std::string_view hex);

}  // namespace syncline::folder_names
