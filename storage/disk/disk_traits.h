#pragma once
#include <cstdint>
#include <string>
#include <string_view>

#include "protocol/error.h"
#include "protocol/record.h"

// What a disk can keep, and what a folder's settings let it keep. Thread-safe.
namespace syncline {

enum class Owners : std::uint8_t { name, number, off };
enum class Symlinks : std::uint8_t { all, safe, none };  // safe: only those that stay in the folder

// Which attributes of a folder this node syncs. A part of its FolderSettings.
struct AttributeOptions {
  Owners owners = Owners::name;
  bool acls = true, xattrs = true, holes = true;
  bool safe_links = false;
  bool operator==(const AttributeOptions&) const = default;
};
inline constexpr AttributeOptions kOnlyModesAndTimes{Owners::off, false, false, false};

struct DiskTraits {
  bool modes = true;               // if false, FileStat::mode is always default_mode()
  std::int64_t time_grain_ns = 1;  // an mtime is rounded down to a multiple of this
  bool windows_names = false;      // see windows_name_problem()
  Symlinks symlinks = Symlinks::all;
  Owners owners = Owners::off;
  // Where `owners` is off for lack of the right to set them: how the owners of new entries are
  // named all the same. Not of those that belong to `own_uid`, who may only stand in for another.
  Owners named_owners = Owners::off;
  std::uint32_t own_uid = 0;
  bool acls = false, xattrs = false, holes = false;
  // If false, new directories are made in place. ASP.NET restarts a site below which a directory is
  // renamed. Only for disks without modes and owners.
  bool stages_directories = true;
  // A mode can lock this node out. So what it applies keeps the owner's right to read a file, and
  // all of the owner's rights in a directory.
  bool keeps_access = false;

  // Returns the traits of a folder with these settings on this disk.
  DiskTraits with(const AttributeOptions& options) const;
  bool has_extended() const { return acls || xattrs; }
  bool has_metadata() const { return owners != Owners::off || has_extended(); }
  // Returns what the disk makes of an mtime.
  std::int64_t rounded(std::int64_t mtime_ns) const;
  // Returns a line for `status` if the disk can never hold `content` at `path`, otherwise "".
  std::string refusal(std::string_view path, const Content& content) const;
};
inline constexpr DiskTraits kWindowsDisk{.modes = false,
                                         .time_grain_ns = 100,
                                         .windows_names = true,
                                         .symlinks = Symlinks::none,
                                         .stages_directories = false};

inline std::uint32_t default_mode(Kind kind) {
  return kind == Kind::directory ? 0755 : kind == Kind::file ? 0644 : 0;
}

// Returns why Windows programs cannot use this path component, or "".
std::string windows_name_problem(std::string_view name);

// The error of a disk that takes a component of `path` for the name `existing`.
std::unexpected<Error> case_twin_error(std::string_view path, std::string_view existing);

}  // namespace syncline
