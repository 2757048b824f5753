#pragma once
#include <cerrno>
#include <climits>
#include <deque>
#include <filesystem>
#include <string>
#include <vector>

#include "protocol/error.h"
#include "storage/posix/access.h"

// Opens a path that the site may influence. The site can swap a name for a symlink at any moment,
// so a check before the open proves nothing: the walk here checks each name through the descriptor
// that it goes on with. All functions block on the disk, and are thread-safe.
namespace syncline::posix {

// These stand beside the values of errno, for the two things that the walk refuses.
inline constexpr int kForeignSymlink = -1;  // a symlink or ".." that another user controls
inline constexpr int kForeignMount = -2;    // another user's FUSE mount

inline bool is_refusal(int error) { return error == kForeignSymlink || error == kForeignMount; }

// Returns the message for an error of the walk. It never names a symlink's target, because the site
// may have chosen that, and an administrator might configure it.
inline std::string walk_error_text(const std::string& path, int error) {
  if (error == kForeignSymlink)
    return path +
           ": leads through another user's symlink, or one that another user can replace; if you "
           "did not make that symlink, remove it; otherwise sync the directory that really holds "
           "the files, such as shared/uploads";
  if (error == kForeignMount)
    return path + ": leads into a FUSE file system that another user has mounted; unmount it";
  return path + ": " + std::generic_category().message(error);
}

// True if nobody but root and this process's user can have put `entry` into `directory`. In a
// sticky directory such as /tmp, that holds for a subdirectory that is closed to others, because
// moving a directory there takes the right to write to it.
inline bool is_irreplaceable(const struct stat& directory, const struct stat& entry) {
  return is_closed_to_others(directory) ||
         ((directory.st_mode & S_ISVTX) != 0 && is_roots_or_ours(directory.st_uid) &&
          S_ISDIR(entry.st_mode) && is_closed_to_others(entry));
}

// Only O_DIRECTORY triggers an automount, but it refuses a symlink.
inline Fd open_without_following(int directory, const std::string& name) {
  constexpr int kFlags = O_PATH | O_NOFOLLOW | O_CLOEXEC;
  const int fd = ::openat(directory, name.c_str(), kFlags | O_DIRECTORY);
  return Fd(fd < 0 && errno == ENOTDIR ? ::openat(directory, name.c_str(), kFlags) : fd);
}

// An entry that the walk has reached, opened with O_PATH.
struct PathStep {
  Fd place;
  struct stat status{};
  // The absolute path without symlinks. It is made of the names that the walk has taken, so a
  // rename during or after the walk does not change it.
  std::filesystem::path location{};
};

struct PathEnd {
  PathStep end;
  std::vector<PathStep> above{};  // the directories through which it was reached, outermost first
  // The number of names at the end of its location that another user can replace, or that follow
  // such a name. 0 if no other user can make the path lead elsewhere.
  std::size_t replaceable_names = 0;
};

// Opens the entry `name` of `directory`, without following it.
inline std::expected<PathStep, int> take_step(const PathStep& directory, const std::string& name) {
  PathStep next{open_without_following(directory.place.get(), name)};
  if (!next.place.valid() || ::fstat(next.place.get(), &next.status) != 0)
    return std::unexpected(errno);
  if (next.status.st_dev != directory.status.st_dev &&
      is_on_foreign_fuse_mount(next.place.get(), next.status.st_dev))
    return std::unexpected(kForeignMount);
  next.location = directory.location;
  if (name != ".")
    next.location = name == ".." ? next.location.parent_path() : next.location / name;
  return next;
}

// From the first name that another user can replace, the walk only goes down: it follows no
// symlink, whoever owns it, and no "..". So it ends below the directory that holds that name.
// Earlier symlinks must belong to root or to this process's user, because their directory may have
// been the site's until a chown. Fails with errno, kForeignSymlink or kForeignMount.
inline std::expected<PathEnd, int> walk_trusted_path(const std::string& path) {
  constexpr int kMaxSymlinks = 40;  // as in the kernel
  if (path.empty()) return std::unexpected(ENOENT);
  std::deque<std::filesystem::path> names;
  const auto prepend = [&](const std::filesystem::path& more) {
    names.insert(names.begin(), more.begin(), more.end());
  };
  prepend(path);
  PathEnd walk{{Fd(AT_FDCWD)}};
  if (std::error_code error; !path.starts_with('/')) {
    prepend(".");
    walk.end.location = std::filesystem::current_path(error);
  }
  for (int symlinks = 0; !names.empty();) {
    const std::string name = names.front();
    names.pop_front();
    if (name.empty()) continue;
    auto next = take_step(walk.end, name);
    if (!next) return std::unexpected(next.error());
    const bool goes_down = name != "/" && name != "." && name != "..";
    const bool is_replaceable = walk.replaceable_names > 0 ||
                                (goes_down && !is_irreplaceable(walk.end.status, next->status));
    if (is_replaceable && name == "..") return std::unexpected(kForeignSymlink);
    if (!S_ISLNK(next->status.st_mode)) {
      if (name == "/") walk.above.clear();
      if (name == ".." && !walk.above.empty()) walk.above.pop_back();
      if (goes_down) walk.above.push_back(std::move(walk.end));
      if (goes_down && is_replaceable) ++walk.replaceable_names;
      walk.end = *std::move(next);
      continue;
    }
    if (is_replaceable || !is_roots_or_ours(next->status.st_uid))
      return std::unexpected(kForeignSymlink);
    if (++symlinks > kMaxSymlinks) return std::unexpected(ELOOP);
    std::string target(PATH_MAX, '\0');
    const ssize_t length = ::readlinkat(next->place.get(), "", target.data(), target.size());
    if (length < 0) return std::unexpected(errno);
    prepend(target.substr(0, static_cast<std::size_t>(length)));
  }
  return walk;
}

// Opens the directory at the end of a walk for reading. Fails with errno.
inline std::expected<Fd, int> open_walked_directory(const PathEnd& walk) {
  Fd directory(::openat(walk.end.place.get(), ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!directory.valid()) return std::unexpected(errno);
  return directory;
}

// Opens a directory for reading, and fails like walk_trusted_path().
inline std::expected<Fd, int> open_trusted_directory(const std::string& path) {
  return walk_trusted_path(path).and_then(open_walked_directory);
}

// Returns the path without symlinks of what open_trusted_directory() opens.
inline Result<std::string> trusted_location(const std::string& path) {
  const auto walk = walk_trusted_path(path);
  const auto directory = walk.and_then(open_walked_directory);
  if (directory) return walk->end.location.string();
  return fail(directory.error() == ENOENT ? Error::Code::not_found : Error::Code::refused,
              walk_error_text(path, directory.error()));
}

}  // namespace syncline::posix
