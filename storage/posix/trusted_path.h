#pragma once
#include <fcntl.h>
#include <sys/stat.h>

#include <cerrno>
#include <climits>
#include <cstdlib>
#include <deque>
#include <filesystem>
#include <string>

#include "protocol/error.h"
#include "storage/posix/fd.h"

// Opens a path that the site may influence. The site can swap a name for a symlink at any moment,
// so a check before the open proves nothing: the walk here checks each name through the descriptor
// that it goes on with. All functions block on the disk, and are thread-safe.
namespace syncline::posix {

// Stands beside the values of errno, for a symlink that another user has made or put in its place.
inline constexpr int kForeignSymlink = -1;

inline bool is_roots_or_ours(const struct stat& entry) {
  return entry.st_uid == 0 || entry.st_uid == ::geteuid();
}

inline bool is_closed_to_others(const struct stat& directory) {
  return is_roots_or_ours(directory) && (directory.st_mode & (S_IWGRP | S_IWOTH)) == 0;
}

// Whoever can write to a directory can move root's symlinks into it, such as those that a package
// installs among a site's files. That changes the symlink's ctime, but not its mtime.
inline bool may_have_been_moved(const struct stat& symlink, int directory) {
  struct stat holder {};
  if (::fstatat(directory, "", &holder, AT_EMPTY_PATH) != 0) return true;
  const bool is_sticky = is_roots_or_ours(holder) && (holder.st_mode & S_ISVTX) != 0;
  return !is_closed_to_others(holder) && !is_sticky &&
         std::abs(symlink.st_ctime - symlink.st_mtime) > 1;
}

// Only O_DIRECTORY triggers an automount, but it refuses a symlink.
inline Fd open_without_following(int directory, const std::string& name) {
  constexpr int kFlags = O_PATH | O_NOFOLLOW | O_CLOEXEC;
  const int fd = ::openat(directory, name.c_str(), kFlags | O_DIRECTORY);
  return Fd(fd < 0 && errno == ENOTDIR ? ::openat(directory, name.c_str(), kFlags) : fd);
}

struct PathEnd {
  Fd place;                  // opened with O_PATH
  bool is_doubtful = false;  // another user may have moved one of the symlinks on the way
};

// Follows only the symlinks of root and of this process's user. Fails with errno or
// kForeignSymlink.
inline tl::expected<PathEnd, int> walk_trusted_path(const std::string& path) {
  constexpr int kMaxSymlinks = 40;  // as in the kernel
  if (path.empty()) return tl::unexpected(ENOENT);
  std::deque<std::filesystem::path> names;
  const auto prepend = [&](const std::filesystem::path& more) {
    names.insert(names.begin(), more.begin(), more.end());
  };
  prepend(path);
  Fd reached(AT_FDCWD);
  bool is_doubtful = false;
  struct stat info {};
  for (int symlinks = 0; !names.empty();) {
    const std::string name = names.front();
    names.pop_front();
    if (name.empty()) continue;
    Fd next = open_without_following(reached.get(), name);
    if (!next.valid() || ::fstat(next.get(), &info) != 0) return tl::unexpected(errno);
    if (!S_ISLNK(info.st_mode)) {
      reached = std::move(next);
      continue;
    }
    if (!is_roots_or_ours(info)) return tl::unexpected(kForeignSymlink);
    if (++symlinks > kMaxSymlinks) return tl::unexpected(ELOOP);
    is_doubtful |= may_have_been_moved(info, reached.get());
    std::string target(PATH_MAX, '\0');
    const ssize_t length = ::readlinkat(next.get(), "", target.data(), target.size());
    if (length < 0) return tl::unexpected(errno);
    prepend(target.substr(0, static_cast<std::size_t>(length)));
  }
  return PathEnd{std::move(reached), is_doubtful};
}

// Opens a directory for reading, and fails like walk_trusted_path(). If another user may have moved
// a symlink on the way, it must not lead to a directory that is closed to that user.
inline tl::expected<Fd, int> open_trusted_directory(const std::string& path) {
  const auto end = walk_trusted_path(path);
  if (!end) return tl::unexpected(end.error());
  Fd directory(::openat(end->place.get(), ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  struct stat info {};
  if (!directory.valid() || ::fstat(directory.get(), &info) != 0) return tl::unexpected(errno);
  if (end->is_doubtful && is_closed_to_others(info)) return tl::unexpected(kForeignSymlink);
  return directory;
}

// The message for kForeignSymlink.
inline std::string foreign_symlink_text(const std::string& path) {
  return path +
         ": leads through another user's symlink, or one that another user may have moved there; "
         "check where it leads, and use that path";
}

// Returns a path that leads to the open file for as long as `fd` is open, whatever is renamed.
inline std::string path_through(int fd) { return "/proc/self/fd/" + std::to_string(fd); }

// Returns where the open file is now, without symlinks. Returns `otherwise` if /proc is missing.
inline std::string location_of(int fd, const std::string& otherwise) {
  std::error_code error;
  const auto location = std::filesystem::read_symlink(path_through(fd), error);
  return error ? otherwise : location.string();
}

// Returns the path without symlinks of what open_trusted_directory() opens.
inline Result<std::string> trusted_location(const std::string& path) {
  const auto directory = open_trusted_directory(path);
  if (directory) return location_of(directory->get(), path);
  if (directory.error() == kForeignSymlink)
    return fail(Error::Code::refused, foreign_symlink_text(path));
  return fail(directory.error() == ENOENT ? Error::Code::not_found : Error::Code::refused,
              path + ": " + std::generic_category().message(directory.error()));
}

}  // namespace syncline::posix
