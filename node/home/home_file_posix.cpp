#include <arpa/inet.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netinet/in.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <memory>
#include <utility>

#include "node/home/home_file.h"
#include "storage/disk/file_posix.h"
#include "storage/posix/fd.h"
#include "storage/posix/privileges.h"
#include "storage/posix/trusted_path.h"

namespace syncline {
namespace {

namespace fs = std::filesystem;

std::unexpected<Error> failed(const std::string& path, std::string_view what, int error) {
  const auto code = error == ENOENT                                       ? Error::Code::not_found
                    : error == ENOSPC                                     ? Error::Code::full
                    : error == EACCES || error == EROFS || error == EPERM ? Error::Code::refused
                                                                          : Error::Code::io;
  return fail(code, fmt::format("{}: {}: {}", path, what, std::strerror(error)));
}

using posix::Fd;

// 0, or errno.
int write_all(int fd, BytesView content) {
  while (!content.empty()) {
    const ssize_t n = ::write(fd, content.data(), content.size());
    if (n < 0 && errno == EINTR) continue;
    if (n < 0) return errno;
    content.remove_prefix(static_cast<std::size_t>(n));
  }
  return 0;
}

int fsync_directory(const std::string& path) {
  const Fd fd(::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  return fd.get() >= 0 && ::fsync(fd.get()) == 0 ? 0 : errno;
}

// Kubernetes' fsGroup opens all files of a volume to a group, at every mount. Takes that back from
// a file of this user. Returns the mode that the file has now.
mode_t take_from_group(int fd, const struct stat& info) {
  const mode_t mode = info.st_mode & 07777, tight = mode & (S_IRWXU | S_IRWXO);
  const bool is_due = (mode & S_IRWXG) != 0 && (mode & S_IRWXO) == 0 && info.st_uid == ::geteuid();
  return is_due && ::fchmod(fd, tight) == 0 ? tight : mode;
}

std::string pid_in(int fd) {
  std::array<char, 16> text{};
  const ssize_t n = ::pread(fd, text.data(), text.size() - 1, 0);
  const std::string_view digits(text.data(), n > 0 ? static_cast<std::size_t>(n) : 0);
  return std::string(digits.substr(0, digits.find('\n')));
}

}  // namespace

Status write_private(const std::string& path, BytesView content) {
  const std::string fresh = path + ".tmp";  // a home has one process at a time
  ::unlink(fresh.c_str());
  {
    const Fd fd(::open(fresh.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0600));
    if (fd.get() < 0) return failed(path, "cannot be written", errno);
    int error = write_all(fd.get(), content);
    if (error == 0 && ::fsync(fd.get()) != 0) error = errno;
    if (error != 0) {
      ::unlink(fresh.c_str());
      return failed(path, "cannot be written", error);
    }
  }
  if (::rename(fresh.c_str(), path.c_str()) != 0) {
    const int error = errno;
    ::unlink(fresh.c_str());
    return failed(path, "cannot be written", error);
  }
  if (const int error = fsync_directory(fs::path(path).parent_path()); error != 0)
    return failed(path, "cannot be synced to disk", error);
  return {};
}

Result<Bytes> read_private(const std::string& path, std::size_t limit) {
  const Fd fd(::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK));
  if (fd.get() < 0) return failed(path, "cannot be read", errno);
  struct stat info{};
  if (::fstat(fd.get(), &info) != 0) return failed(path, "cannot be read", errno);
  if (!S_ISREG(info.st_mode)) return fail(Error::Code::invalid, path + ": is not a regular file");
  if ((take_from_group(fd.get(), info) & 077) != 0)
    return fail(
        Error::Code::refused,
        fmt::format("{}: other users can read or write it (mode {:04o}); run chmod 600 on it", path,
                    info.st_mode & 07777));
  Bytes content;
  std::array<char, 16 * 1024> piece;
  for (;;) {
    const ssize_t n = ::read(fd.get(), piece.data(), piece.size());
    if (n < 0 && errno == EINTR) continue;
    if (n < 0) return failed(path, "cannot be read", errno);
    if (n == 0) return content;
    content.append(piece.data(), static_cast<std::size_t>(n));
    if (content.size() > limit)
      return fail(Error::Code::full, fmt::format("{}: longer than {} bytes", path, limit));
  }
}

static bool is_mount_point(const fs::path& path) {
  struct statx status{};
  return ::statx(AT_FDCWD, path.c_str(), 0, 0, &status) == 0 &&
         (status.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0;
}

// Compose and Podman mount the file itself. Kubernetes mounts its directory, read-only.
static bool is_mounted_secret(const fs::path& path) {
  struct statvfs mount{};
  return is_mount_point(path) ||
         (is_mount_point(path.parent_path()) && ::statvfs(path.c_str(), &mount) == 0 &&
          (mount.f_flag & ST_RDONLY) != 0);
}

bool is_readable_by_all(const std::string& path) {
  std::error_code error;
  const auto lets_others = [&](const fs::path& name, fs::perms right) {
    return (fs::status(name, error).permissions() & right) != fs::perms::none;
  };
  const fs::path file = fs::canonical(path, error);
  if (error || !lets_others(file, fs::perms::others_read) ||
      is_mounted_secret(fs::absolute(path, error)))
    return false;
  for (fs::path above = file.parent_path(); above.has_relative_path();
       above = above.parent_path()) {
    if (!lets_others(above, fs::perms::others_exec)) return false;
  }
  return true;
}

Status make_private_directory(const std::string& path, std::vector<std::string>& made) {
  std::error_code error;
  const fs::path above = fs::path(path).parent_path();
  if (!above.empty() && above != path && !fs::exists(above, error)) {
    if (const Status done = make_private_directory(above, made); !done) return done;
    ::chmod(above.c_str(), 0755);
  }
  if (::mkdir(path.c_str(), 0700) == 0) {
    made.push_back(path);
    return {};
  }
  if (errno != EEXIST) return failed(path, "cannot be created", errno);

  struct stat info{};
  if (::stat(path.c_str(), &info) != 0) return failed(path, "cannot be examined", errno);
  if (!S_ISDIR(info.st_mode)) return fail(Error::Code::refused, path + ": is not a directory");
  if ((info.st_mode & 077) == 0) return {};
  // Never restrict a directory that has another use: `--home /etc` must not lock up a machine.
  if (!fs::is_empty(path, error) || error)
    return fail(Error::Code::refused, path +
                                          ": is not empty, and other users can enter it; name a "
                                          "new directory, or run chmod 700 on this one");
  if (::chmod(path.c_str(), 0700) != 0) return failed(path, "cannot be made private", errno);
  return {};
}

Status check_writable_directory(const std::string& path) {
  const auto walk = posix::walk_trusted_path(path);
  if (!walk) return fail(Error::Code::refused, posix::walk_error_text(path, walk.error()));
  if (!S_ISDIR(walk->end.status.st_mode))
    return fail(Error::Code::refused, path + ": is not a directory");
  if (::faccessat(AT_FDCWD, path.c_str(), R_OK | W_OK | X_OK, AT_EACCESS) !=
      0)  // with capabilities
    return fail(errno == EROFS ? Error::Code::unsupported : Error::Code::refused,
                fmt::format("{}: not writable: {}{}", path, std::strerror(errno),
                            errno == EROFS ? posix::kReadOnlyAdvice : ""));
  return {};
}

std::string real_path(const std::string& path) {
  std::error_code error;
  const fs::path found = fs::weakly_canonical(path, error);
  return error ? path : found.string();
}

Result<std::string> trusted_real_path(const std::string& path) {
  return posix::trusted_location(path);
}

Result<HomeLock> HomeLock::take(const std::string& home) {
  const Fd directory(::open(home.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (struct stat info{}; ::fstat(directory.get(), &info) == 0)
    take_from_group(directory.get(), info);
  const std::string path = home + "/lock";
  for (;;) {
    Fd fd(::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600));
    if (fd.get() < 0) return failed(path, "cannot be opened", errno);
    if (::flock(fd.get(), LOCK_EX | LOCK_NB) != 0) {
      if (errno != EWOULDBLOCK) return failed(path, "cannot be locked", errno);
      const std::string pid = pid_in(fd.get());
      return fail(
          Error::Code::busy,
          fmt::format("another synclined (pid {}) is already running with the state directory {}",
                      pid.empty() ? "unknown" : pid, home));
    }
    // A failed set-up removes its lock file. Check that the name still leads to the locked file.
    struct stat locked{}, named{};
    if (::fstat(fd.get(), &locked) != 0) return failed(path, "cannot be examined", errno);
    if (::stat(path.c_str(), &named) != 0 || named.st_ino != locked.st_ino) continue;
    // The pid only improves the message above, so a full disk does not have to take it.
    if (::ftruncate(fd.get(), 0) == 0) write_all(fd.get(), fmt::format("{}\n", ::getpid()));
    return HomeLock(fd.release());
  }
}

void HomeLock::release() {
  if (handle_ >= 0) ::close(static_cast<int>(std::exchange(handle_, -1)));
}
HomeLock::HomeLock(HomeLock&& other) noexcept : handle_(std::exchange(other.handle_, -1)) {}
HomeLock& HomeLock::operator=(HomeLock&& other) noexcept {
  if (this != &other) {
    release();
    handle_ = std::exchange(other.handle_, -1);
  }
  return *this;
}
HomeLock::~HomeLock() { release(); }

std::string host_name() {
  std::array<char, 256> name{};
  return ::gethostname(name.data(), name.size() - 1) == 0 ? name.data() : "";
}

bool running_as_root() { return ::geteuid() == 0; }
bool running_privileged() { return posix::read_privileges().reads_private_files; }

std::vector<std::string> interface_addresses(bool ipv4, bool ipv6) {
  ifaddrs* first = nullptr;
  if (::getifaddrs(&first) != 0) return {};
  const std::unique_ptr<ifaddrs, decltype(&::freeifaddrs)> list(first, &::freeifaddrs);
  std::vector<std::string> found;
  for (const ifaddrs* at = first; at != nullptr; at = at->ifa_next) {
    if (at->ifa_addr == nullptr || (at->ifa_flags & IFF_UP) == 0 ||
        (at->ifa_flags & IFF_LOOPBACK) != 0)
      continue;
    std::array<char, INET6_ADDRSTRLEN> text{};
    if (at->ifa_addr->sa_family == AF_INET && ipv4) {
      const auto* v4 = reinterpret_cast<const sockaddr_in*>(at->ifa_addr);
      if ((ntohl(v4->sin_addr.s_addr) >> 16) == 0xa9fe) continue;  // 169.254/16, link-local
      ::inet_ntop(AF_INET, &v4->sin_addr, text.data(), text.size());
    } else if (at->ifa_addr->sa_family == AF_INET6 && ipv6) {
      const auto* v6 = reinterpret_cast<const sockaddr_in6*>(at->ifa_addr);
      if (IN6_IS_ADDR_LINKLOCAL(&v6->sin6_addr)) continue;
      ::inet_ntop(AF_INET6, &v6->sin6_addr, text.data(), text.size());
    } else {
      continue;
    }
    if (std::ranges::find(found, text.data()) == found.end()) found.emplace_back(text.data());
  }
  return found;
}

}  // namespace syncline
