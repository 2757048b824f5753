#include <dirent.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <linux/fs.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <csignal>
#include <filesystem>
#include <mutex>

#include "protocol/limits.h"
#include "protocol/record.h"
#include "storage/disk/disk_probe.h"
#include "storage/disk/file_posix.h"
#include "storage/disk/file_system.h"
#include "storage/disk/label_posix.h"
#include "storage/disk/quota_project_posix.h"
#include "storage/disk/resolver_posix.h"
#include "storage/disk/root_access.h"
#include "storage/posix/foreign_mount.h"
#include "storage/posix/privileges.h"
#include "storage/posix/trusted_path.h"

namespace syncline {
namespace {

using posix::Fd;
using posix::os_error;
using posix::Place;

// What the folder leaves free on a disk that it shares with the index.
constexpr std::uint64_t kIndexMarginPercent = 10;
constexpr Footprint kMaxIndexMargin{.bytes = 512 << 20, .inodes = 64};

bool read_protected_hardlinks() {
  const Fd fd(::open("/proc/sys/fs/protected_hardlinks", O_RDONLY | O_CLOEXEC));
  char value = 0;
  return fd.valid() && ::read(fd.get(), &value, 1) == 1 && value == '1';
}

class PosixFileSystem : public FileSystem {
 public:
  PosixFileSystem(Fd root, std::string path, posix::PathEnd walk, bool use_openat2)
      : paths_(std::move(root), std::move(walk), use_openat2), root_path_(std::move(path)) {}

  Status open_store(const std::string& in_home) override;
  std::string store_path() const override { return paths_.store_path(); }
  Status fix_store() override { return paths_.fix_store(); }
  Status probe() override;
  DiskTraits traits() const override {
    return {.time_grain_ns = time_grain_ns_,
            .owners = privileges_.sets_owners ? Owners::name : Owners::off,
            .named_owners = privileges_.sets_owners ? Owners::off : Owners::name,
            .own_uid = ::geteuid(),
            .acls = true,
            .xattrs = true,
            .holes = true,
            .keeps_access = !privileges_.overrides_modes};
  }
  Result<FileStat> stat(std::string_view path) override;
  Result<std::vector<DirectoryItem>> list(std::string_view directory) override;
  std::vector<Result<FileStat>> stat_many(std::string_view directory,
                                          std::span<const DirectoryItem> items) override;
  Result<std::string> read_link(std::string_view path) override;
  Result<std::unique_ptr<File>> open(std::string_view path) override;
  Result<std::unique_ptr<File>> open_directory(std::string_view path) override;
  Result<std::unique_ptr<File>> open_write(std::string_view path, std::uint32_t mode) override {
    return open_write(path, mode, 0);
  }
  Result<std::unique_ptr<File>> open_new(std::string_view path, std::uint32_t mode) override {
    return open_write(path, mode, O_EXCL);
  }
  Status make_directory(std::string_view path, std::uint32_t mode) override;
  void spread(std::string_view directory) override;
  Status make_symlink(std::string_view path, std::string_view target) override;
  Status rename_new(std::string_view from, std::string_view to) override;
  Status exchange(std::string_view a, std::string_view b) override;
  Status replace(std::string_view from, std::string_view to) override;
  Status remove_file(std::string_view path) override;
  Status remove_directory(std::string_view path) override;
  Status set_attributes(std::string_view path, std::optional<std::uint32_t> mode,
                        std::optional<std::int64_t> mtime_ns) override;
  Status set_owner(std::string_view path, std::uint32_t uid, std::uint32_t gid) override;
  Result<Bytes> label_at(std::string_view path) override;
  Bytes relabel(std::string_view working_file, std::uint64_t inode, const Bytes& label) override;
  Status clone(std::string_view from, std::string_view to) override;
  Status reflink(std::string_view from, std::string_view to) override;
  Status sync_all() override;
  std::string mount_id() override;
  Status check_free_space(std::uint64_t bytes) override;
  Result<std::uint64_t> free_bytes() override;
  Result<DiskUsage> usage() override;
  Status check_root() override;
  bool is_locked_out_of(std::string_view directory) override;
  bool denies_search(std::string_view directory) override;
  void interrupt() override { *interrupted_ = true; }
  void track_writes(std::weak_ptr<WriteTracker> tracker) override {
    const std::lock_guard lock(mutex_);
    tracker_ = std::move(tracker);
  }
  std::int64_t now_ns() override;
  std::int64_t timestamp_tick_ns() const override { return kTimestampTickNs + time_grain_ns_ - 1; }
  bool is_own(const FileStat& stat) const override { return stat.uid == ::geteuid(); }
  bool can_set_owner() const override { return privileges_.sets_owners; }
  std::unique_ptr<Hold> hold_directories() override { return paths_.hold_directories(); }
  bool restricts_hard_links() const override { return restricts_hard_links_; }
  bool refuses_private_directories() const override { return paths_.refuses_private_directories(); }
  std::string private_directory_at(std::string_view path) override;
  int root() const { return paths_.root(); }
  Result<RootDirectory> describe() const;
  std::string location_behind_unsafe_path() const {
    return has_unsafe_path_ ? paths_.walk().end.location : "";
  }
  void set_shared(bool is_shared) { paths_.set_shared(is_shared); }

 private:
  Result<std::unique_ptr<File>> open_write(std::string_view path, std::uint32_t mode,
                                           int more_flags);
  Result<Place> place(std::string_view path) { return paths_.place(path); }
  Result<Fd> open_for_reading(std::string_view path);
  posix::Tracking tracking(std::string_view path);
  bool is_site_file(const struct stat& file) const;
  Result<Fd> open_directory_or_symlink(const Place& at, std::string_view path, int flags,
                                       struct stat& raw);
  bool is_foreign(int directory, const std::string& name) const {
    return posix::is_foreign_directory(directory, name.c_str(), paths_.device());
  }
  Result<FileStat> to_file_stat(const struct stat& raw, std::string_view path) const;
  Status rename(std::string_view from, std::string_view to, unsigned flags, std::string_view verb);
  Status make_copy(std::string_view from, std::string_view to,
                   const std::function<Status(int source, int target)>& fill);
  Status rename_new_by_link(const Place& from, const Place& to, std::string_view path);

  posix::Resolver paths_;
  const std::string root_path_;
  const std::shared_ptr<std::atomic<bool>> interrupted_ =
      std::make_shared<std::atomic<bool>>(false);
  const posix::Privileges privileges_ = posix::read_privileges();
  const bool restricts_hard_links_ = read_protected_hardlinks();
  // Under SELinux every entry has a label, so other systems need not ask again for each file.
  const bool has_labels_ = !posix::read_label(paths_.root()).empty();
  std::atomic<bool> has_unsafe_path_ = false;
  std::int64_t time_grain_ns_ = 1;
  bool has_index_ = false;  // the node's home is on this disk
  std::mutex mutex_;        // Protects tracker_.
  std::weak_ptr<WriteTracker> tracker_;
  std::mutex sync_mutex_;  // Held during a sync, so that no thread can miss another's error.
  Status synced_;
};

Status PosixFileSystem::open_store(const std::string& in_home) {
  const std::filesystem::path home = std::filesystem::path(in_home).parent_path().parent_path();
  struct stat raw;
  has_index_ = ::stat(home.c_str(), &raw) == 0 && raw.st_dev == paths_.device();
  return paths_.open_store(root_path_, in_home);
}

// A full or read-only disk gives no answer. Its folder must open all the same, so a ctime
// without a fraction has to tell then.
Status PosixFileSystem::probe() {
  const auto grain_ns = probe_disk(*this);
  if (!grain_ns && grain_ns.error().code == Error::Code::refused)
    return std::unexpected(grain_ns.error());
  constexpr std::int64_t kSecondNs = 1'000'000'000;
  const auto root = stat("");
  time_grain_ns_ =
      grain_ns.value_or(root && root->fingerprint.ctime_ns % kSecondNs == 0 ? kSecondNs : 1);
  return {};
}

Result<FileStat> PosixFileSystem::to_file_stat(const struct stat& raw,
                                               std::string_view path) const {
  if (S_ISDIR(raw.st_mode) && raw.st_dev != paths_.device())
    return os_error(EXDEV, "look into", path);
  if (S_ISDIR(raw.st_mode) && paths_.is_inner_store(raw.st_ino) && path != kOwnDirectory)
    return os_error(ENOENT, "look at", path);
  return posix::to_file_stat(raw);
}

Result<FileStat> PosixFileSystem::stat(std::string_view path) {
  auto at = place(path);
  if (!at) return std::unexpected(at.error());
  if (!posix::is_private_path(path) && is_foreign(at->fd(), at->name))
    return os_error(EXDEV, "look into", path);
  struct stat raw;
  if (::fstatat(at->fd(), at->c_name(), &raw, AT_SYMLINK_NOFOLLOW) != 0)
    return os_error(errno, "look at", path);
  auto found = to_file_stat(raw, path);
  if (found && paths_.is_roots_private(at->fd(), at->c_name(), raw) && !is_own_path(path))
    return posix::private_directory_error(path);
  return found;
}

std::string PosixFileSystem::private_directory_at(std::string_view path) {
  std::string_view outermost;
  for (; !path.empty(); path = parent_path(path)) {
    const auto found = stat(path);
    if (found || found.error().cause != Error::Cause::private_directory) break;
    outermost = path;
  }
  return std::string(outermost);
}

// The mode of our own directory may have come from another server, so it does not count.
bool PosixFileSystem::is_locked_out_of(std::string_view directory) {
  auto found = stat(directory);
  while (!found && !directory.empty()) {
    directory = parent_path(directory);
    found = stat(directory);
  }
  const auto at = place(directory);
  if (!found || found->type != FileType::directory || !at) return false;
  if (::faccessat(at->fd(), at->c_name(), W_OK | X_OK, AT_EACCESS) == 0) return false;
  return errno == EPERM || (errno == EACCES && !is_own(*found));
}

bool PosixFileSystem::denies_search(std::string_view directory) {
  const auto fd = paths_.open(directory, O_PATH | O_DIRECTORY, "look into");
  if (!fd) return fd.error().cause == Error::Cause::permission;
  return ::faccessat(fd->get(), ".", X_OK, AT_EACCESS) != 0 && errno == EACCES;
}

// A scan must tell a directory that locks this node out, such as lost+found, from a failing disk.
static std::unexpected<Error> listing_error(Error error, int root, std::string_view directory) {
  const std::string path = "./" + std::string(directory);
  if (error.code == Error::Code::io &&
      ::faccessat(root, path.c_str(), R_OK | X_OK, AT_EACCESS) != 0 && errno == EACCES)
    error.code = Error::Code::refused;
  return std::unexpected(std::move(error));
}

Result<std::vector<DirectoryItem>> PosixFileSystem::list(std::string_view directory) {
  auto fd = paths_.open(directory, O_RDONLY | O_DIRECTORY, "list");
  if (!fd) return listing_error(fd.error(), paths_.root(), directory);
  const std::unique_ptr<DIR, int (*)(DIR*)> stream(::fdopendir(fd->get()), ::closedir);
  if (!stream) return os_error(errno, "list", directory);
  fd->release();  // the stream's now
  std::vector<DirectoryItem> items;
  while (true) {
    errno = 0;
    const dirent* item = ::readdir(stream.get());
    if (item == nullptr && errno != 0) return os_error(errno, "list", directory);
    if (item == nullptr) return items;
    const std::string_view name = item->d_name;
    if (name != "." && name != "..")
      items.push_back({std::string(name), posix::type_of(::dirfd(stream.get()), *item)});
  }
}

std::vector<Result<FileStat>> PosixFileSystem::stat_many(std::string_view directory,
                                                         std::span<const DirectoryItem> items) {
  const auto fd = paths_.open(directory, O_PATH | O_DIRECTORY, "look into");
  if (!fd)
    return std::vector<Result<FileStat>>(items.size(),
                                         listing_error(fd.error(), paths_.root(), directory));
  std::vector<Result<FileStat>> out;
  out.reserve(items.size());
  for (const DirectoryItem& item : items) {
    if (item.type == FileType::directory && is_foreign(fd->get(), item.name)) {
      out.emplace_back(os_error(EXDEV, "look into", item.name));
      continue;
    }
    struct stat raw;
    if (::fstatat(fd->get(), item.name.c_str(), &raw, AT_SYMLINK_NOFOLLOW) != 0) {
      out.emplace_back(listing_error(os_error(errno, "look at", item.name).error(), fd->get(), ""));
      continue;
    }
    out.push_back(to_file_stat(raw, item.name));
    if (out.back() && paths_.is_roots_private(fd->get(), item.name.c_str(), raw) &&
        !is_own_path(directory))
      out.back() = posix::private_directory_error(item.name);
  }
  return out;
}

Result<std::string> PosixFileSystem::read_link(std::string_view path) {
  auto at = place(path);
  if (!at) return std::unexpected(at.error());
  std::string target(limits::symlink_target_bytes + 1, '\0');
  const ssize_t size = ::readlinkat(at->fd(), at->c_name(), target.data(), target.size());
  if (size < 0) return os_error(errno, "read the symlink", path);
  target.resize(static_cast<std::size_t>(size));
  return target;
}

// True if the application owns the file, or can read it without our help.
bool PosixFileSystem::is_site_file(const struct stat& file) const {
  if ((file.st_mode & S_IROTH) != 0 || (restricts_hard_links_ && file.st_uid != 0)) return true;
  struct stat folder;
  if (::fstat(paths_.root(), &folder) != 0) return false;
  if (file.st_uid != 0 && file.st_uid == folder.st_uid) return true;
  return file.st_gid != 0 && file.st_gid == folder.st_gid &&
         (file.st_uid != 0 || (file.st_mode & S_IRGRP) != 0);
}

// Every read goes through here, so that a hard link to a file like /etc/shadow is never published.
Result<Fd> PosixFileSystem::open_for_reading(std::string_view path) {
  auto fd = paths_.open(path, O_RDONLY | (privileges_.acts_as_owner ? O_NOATIME : 0), "open");
  // The marker is never published, and a backup by `cp -al` gives it a second name.
  if (!fd || !privileges_.reads_private_files || parent_path(path) == kOwnDirectory) return fd;
  struct stat raw;
  if (::fstat(fd->get(), &raw) != 0) return os_error(errno, "look at", path);
  if (S_ISDIR(raw.st_mode) || (raw.st_nlink <= 1 && restricts_hard_links_) || is_site_file(raw))
    return fd;
  if (raw.st_nlink > 1)
    return fail(Error::Code::refused, fmt::format("'{}' is a hard link to a private file of user "
                                                  "{}, and is not synced: replace it with a copy",
                                                  path, raw.st_uid));
  // The application may have removed its link between open() and fstat().
  const auto named = stat(path);
  if (!named) return std::unexpected(named.error());
  if (named->links == 1 && named->fingerprint == posix::to_file_stat(raw).fingerprint) return fd;
  return fail(Error::Code::busy, fmt::format("'{}' changed while it was opened", path));
}

posix::Tracking PosixFileSystem::tracking(std::string_view path) {
  if (is_own_path(path)) return {};
  auto find_name = [this, file = std::string(path)] {
    // Under a Hold, the directory is open already.
    const auto at = place(file);
    struct stat parent;
    return WriteTracker::Name{at && ::fstat(at->fd(), &parent) == 0 ? parent.st_ino : 0,
                              file.substr(file.rfind('/') + 1)};
  };
  const std::lock_guard lock(mutex_);
  return {tracker_.lock(), std::move(find_name)};
}

Result<std::unique_ptr<File>> PosixFileSystem::open(std::string_view path) {
  auto fd = open_for_reading(path);
  if (!fd) return std::unexpected(fd.error());
  return posix::make_file(*std::move(fd), std::string(path), interrupted_, tracking(path));
}

Result<std::unique_ptr<File>> PosixFileSystem::open_write(std::string_view path, std::uint32_t mode,
                                                          int more_flags) {
  auto at = place(path);
  if (!at) return std::unexpected(at.error());
  // A hard link or FIFO may have been planted before the private directory was taken back.
  struct stat raw;
  if ((more_flags & O_EXCL) == 0 && posix::is_private_path(path) &&
      ::fstatat(at->fd(), at->c_name(), &raw, AT_SYMLINK_NOFOLLOW) == 0 &&
      (!S_ISREG(raw.st_mode) || raw.st_nlink > 1)) {
    ::unlinkat(at->fd(), at->c_name(), 0);
    more_flags |= O_EXCL;
  }
  constexpr int flags = O_RDWR | O_CREAT | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC;
  Fd fd(::openat(at->fd(), at->c_name(), flags | more_flags, static_cast<mode_t>(mode)));
  if (!fd.valid()) return os_error(errno, "write", path);
  return posix::make_file(std::move(fd), std::string(path), interrupted_);
}

Status PosixFileSystem::make_directory(std::string_view path, std::uint32_t mode) {
  auto at = place(path);
  if (!at) return std::unexpected(at.error());
  if (::mkdirat(at->fd(), at->c_name(), static_cast<mode_t>(mode)) != 0) {
    const auto report = posix::is_private_path(path) ? os_error : posix::owner_error;
    return report(errno, "make the directory", path);
  }
  return {};
}

// ext4 searches a block group linearly for a free inode, and skips recently deleted ones. Separate
// groups keep that search short: after 5,000 deletions, a new file took 47 to 204 us instead of 470
// to 565.
void PosixFileSystem::spread(std::string_view directory) {
  const Fd fd = paths_.open(directory, O_RDONLY | O_DIRECTORY, "open").value_or(Fd());
  int flags = 0;
  if (!fd.valid() || ::ioctl(fd.get(), FS_IOC_GETFLAGS, &flags) != 0 || (flags & FS_TOPDIR_FL) != 0)
    return;
  flags |= FS_TOPDIR_FL;
  (void)::ioctl(fd.get(), FS_IOC_SETFLAGS, &flags);
}

Status PosixFileSystem::make_symlink(std::string_view path, std::string_view target) {
  auto at = place(path);
  if (!at) return std::unexpected(at.error());
  if (::symlinkat(std::string(target).c_str(), at->fd(), at->c_name()) != 0)
    return os_error(errno, "make the symlink", path);
  return {};
}

Status PosixFileSystem::rename(std::string_view from, std::string_view to, unsigned flags,
                               std::string_view verb) {
  auto source = place(from);
  if (!source) return std::unexpected(source.error());
  auto target = place(to);
  if (!target) return std::unexpected(target.error());
  const auto try_rename = [&] {
    const long done = ::syscall(SYS_renameat2, source->fd(), source->c_name(), target->fd(),
                                target->c_name(), flags);
    return done == 0 ? 0 : errno;
  };
  int error = try_rename();
  // The site can give its files any quota project, which must not keep them out of the history.
  // Only staging/ has to pass a project on, to the files that are built there.
  if (error == EXDEV && posix::is_private_path(to) && !to.starts_with(".syncline/staging/") &&
      posix::stop_enforcing_project(target->fd()))
    error = try_rename();
  if (error == 0) return {};
  if (flags == RENAME_NOREPLACE && (error == EINVAL || error == ENOSYS))
    return rename_new_by_link(*source, *target, to);
  // A new name can enlarge its directory, at the expense of the directory's owner.
  return posix::is_private_path(to) ? os_error(error, verb, from)
                                    : posix::owner_error(error, verb, to);
}

// For file systems without RENAME_NOREPLACE (NFS, some FUSE).
Status PosixFileSystem::rename_new_by_link(const Place& from, const Place& to,
                                           std::string_view path) {
  struct stat raw;
  if (::fstatat(from.fd(), from.c_name(), &raw, AT_SYMLINK_NOFOLLOW) != 0)
    return os_error(errno, "create", path);
  // An unlink in the tree could hit an application's new file, and no application takes our names.
  if (!S_ISDIR(raw.st_mode) && !posix::is_private_path(path)) {
    if (::linkat(from.fd(), from.c_name(), to.fd(), to.c_name(), 0) != 0)
      return posix::owner_error(errno, "create", path);
    ::unlinkat(from.fd(), from.c_name(), 0);
    return {};
  }
  // A directory replaces at most an empty one.
  if (::fstatat(to.fd(), to.c_name(), &raw, AT_SYMLINK_NOFOLLOW) == 0)
    return os_error(EEXIST, "create", path);
  if (::renameat(from.fd(), from.c_name(), to.fd(), to.c_name()) != 0)
    return os_error(errno, "create", path);
  return {};
}

Status PosixFileSystem::rename_new(std::string_view from, std::string_view to) {
  return rename(from, to, RENAME_NOREPLACE, "create");
}

Status PosixFileSystem::exchange(std::string_view a, std::string_view b) {
  return rename(a, b, RENAME_EXCHANGE, "replace");
}

Status PosixFileSystem::replace(std::string_view from, std::string_view to) {
  return rename(from, to, 0, "replace");
}

Status PosixFileSystem::remove_file(std::string_view path) {
  auto at = place(path);
  if (!at) return std::unexpected(at.error());
  if (::unlinkat(at->fd(), at->c_name(), 0) != 0) return os_error(errno, "remove", path);
  return {};
}

Status PosixFileSystem::remove_directory(std::string_view path) {
  auto at = place(path);
  if (!at) return std::unexpected(at.error());
  if (::unlinkat(at->fd(), at->c_name(), AT_REMOVEDIR) != 0)
    return os_error(errno, "remove the directory", path);
  return {};
}

// The application can put anything at a name at any time. A directory's mode on a file could make a
// set-ID program, and on .syncline it would open staging. So the descriptor is checked, not the
// name.
Result<Fd> PosixFileSystem::open_directory_or_symlink(const Place& at, std::string_view path,
                                                      int flags, struct stat& raw) {
  Fd fd = paths_.open(at, flags);
  if (!fd.valid() || ::fstat(fd.get(), &raw) != 0) return os_error(errno, "change", path);
  if (S_ISLNK(raw.st_mode)) return fd;
  if (!S_ISDIR(raw.st_mode)) return os_error(ENOTDIR, "change", path);
  if (!posix::is_private_path(path) && paths_.is_private_directory(raw.st_ino))
    return os_error(ENOENT, "change", path);
  if (paths_.is_roots_private(fd.get(), ".", raw) && !is_own_path(path))
    return posix::private_directory_error(path);
  return fd;
}

Result<std::unique_ptr<File>> PosixFileSystem::open_directory(std::string_view path) {
  const auto at = place(path);
  if (!at) return std::unexpected(at.error());
  struct stat raw;
  auto fd = open_directory_or_symlink(*at, path, O_RDONLY | O_DIRECTORY, raw);
  if (!fd) return std::unexpected(fd.error());
  return posix::make_file(*std::move(fd), std::string(path), interrupted_);
}

// Only O_PATH opens a directory of mode 000, and fchmod() refuses such a descriptor. The link in
// /proc names the same inode.
bool change_mode(int fd, mode_t mode) {
  if (::fchmod(fd, mode) == 0) return true;
  return errno == EBADF && ::chmod(fmt::format("/proc/self/fd/{}", fd).c_str(), mode) == 0;
}

Status PosixFileSystem::set_attributes(std::string_view path, std::optional<std::uint32_t> mode,
                                       std::optional<std::int64_t> mtime_ns) {
  const auto at = place(path);
  if (!at) return std::unexpected(at.error());
  struct stat raw;
  auto fd = open_directory_or_symlink(*at, path, mode ? O_RDONLY | O_DIRECTORY : O_PATH, raw);
  if (!fd && mode && !privileges_.overrides_modes)
    fd = open_directory_or_symlink(*at, path, O_PATH | O_DIRECTORY, raw);
  if (!fd) return std::unexpected(fd.error());
  if (mode && !change_mode(fd->get(), static_cast<mode_t>(*mode)))
    return os_error(errno, "set the mode of", path);
  if (!mtime_ns) return {};
  if (posix::is_out_of_range(*mtime_ns) &&
      posix::to_file_stat(raw).fingerprint.mtime_ns == *mtime_ns)
    return {};
  const timespec times[2] = {{0, UTIME_OMIT}, posix::to_timespec(*mtime_ns)};
  if (::utimensat(fd->get(), "", times, AT_EMPTY_PATH) == 0) return {};
  // Linux before 5.8 has no AT_EMPTY_PATH here. The link in /proc names the same inode.
  if (errno == EINVAL &&
      ::utimensat(AT_FDCWD, fmt::format("/proc/self/fd/{}", fd->get()).c_str(), times, 0) == 0)
    return {};
  return os_error(errno, "set the time of", path);
}

Status PosixFileSystem::set_owner(std::string_view path, std::uint32_t uid, std::uint32_t gid) {
  const auto at = place(path);
  if (!at) return std::unexpected(at.error());
  struct stat raw;
  const auto fd = open_directory_or_symlink(*at, path, O_PATH, raw);
  if (!fd) return std::unexpected(fd.error());
  if (raw.st_uid != ::geteuid() && raw.st_uid != uid)
    return os_error(EPERM, "set the owner of", path);
  if (::fchownat(fd->get(), "", uid, gid, AT_EMPTY_PATH) != 0)
    return posix::owner_error(errno, "set the owner of", path);
  return {};
}

Result<Bytes> PosixFileSystem::label_at(std::string_view path) {
  if (!has_labels_) return {};
  return place(path).transform([](const Place& at) { return posix::read_label(at.fd()); });
}

// Only in the store, because in the tree an application could swap the entry for another one.
Bytes PosixFileSystem::relabel(std::string_view working_file, std::uint64_t inode,
                               const Bytes& label) {
  if (label.empty() || !posix::is_private_path(working_file)) return {};
  const auto entry = paths_.open(working_file, O_PATH, "label");
  struct stat raw;
  if (!entry || ::fstat(entry->get(), &raw) != 0) return {};
  const bool is_ours = S_ISDIR(raw.st_mode) || (raw.st_ino == inode && raw.st_nlink == 1);
  return is_ours ? posix::change_label(entry->get(), label) : Bytes();
}

Status PosixFileSystem::make_copy(std::string_view from, std::string_view to,
                                  const std::function<Status(int source, int target)>& fill) {
  const auto source = open_for_reading(from);
  if (!source) return std::unexpected(source.error());
  auto at = place(to);
  if (!at) return std::unexpected(at.error());
  const Fd target(
      ::openat(at->fd(), at->c_name(), O_RDWR | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0600));
  if (!target.valid()) return os_error(errno, "copy to", to);
  auto copied = fill(source->get(), target.get());
  if (!copied) ::unlinkat(at->fd(), at->c_name(), 0);
  return copied;
}

Status PosixFileSystem::clone(std::string_view from, std::string_view to) {
  return make_copy(from, to, [&](int source, int target) {
    return posix::copy_content(source, target, to, *interrupted_);
  });
}

Status PosixFileSystem::reflink(std::string_view from, std::string_view to) {
  return make_copy(from, to, [&](int source, int target) {
    return posix::share_blocks(source, target) ? Status{} : FileSystem::reflink(from, to);
  });
}

Status PosixFileSystem::sync_all() {
  const std::lock_guard lock(sync_mutex_);
  if (synced_ && ::syncfs(paths_.root()) != 0) synced_ = os_error(errno, "sync", root_path_);
  return synced_;
}

// The kernel's mount ids are of no use here, because systemd gives the service a new mount
// namespace at every start. These drivers make a directory in sysfs for each superblock, and sysfs
// gives every new directory a new inode number.
std::string PosixFileSystem::mount_id() {
  std::error_code error;
  const auto device = std::filesystem::read_symlink(
      fmt::format("/sys/dev/block/{}:{}", major(paths_.device()), minor(paths_.device())), error);
  if (error) return {};
  for (const char* driver : {"ext4", "xfs", "f2fs"}) {
    const std::string directory = fmt::format("/sys/fs/{}/{}", driver, device.filename().string());
    if (struct stat raw; ::stat(directory.c_str(), &raw) == 0) return std::to_string(raw.st_ino);
  }
  return {};
}

Status PosixFileSystem::check_free_space(std::uint64_t bytes) {
  if (!has_index_) return {};
  const auto disk = usage();
  const Footprint need = Footprint::of_file(std::max<std::uint64_t>(bytes, 1));
  if (!disk || disk->total.bytes == 0 || need.fits(disk->free)) return {};
  return os_error(ENOSPC, "write to", root_path_);
}

Result<std::uint64_t> PosixFileSystem::free_bytes() {
  return usage().transform([](const DiskUsage& disk) { return disk.free.bytes; });
}

Result<DiskUsage> PosixFileSystem::usage() {
  struct statvfs raw;
  if (::fstatvfs(paths_.root(), &raw) != 0) return os_error(errno, "read the size of", root_path_);
  const auto inodes = [&](std::uint64_t count) {
    return raw.f_files == 0 ? Footprint::kEndless : std::min(count, Footprint::kEndless);
  };
  const DiskUsage disk{{std::uint64_t{raw.f_blocks - raw.f_bfree + raw.f_bavail} * raw.f_frsize,
                        inodes(raw.f_files)},
                       {std::uint64_t{raw.f_bavail} * raw.f_frsize, inodes(raw.f_favail)}};
  if (!has_index_) return disk;
  const Footprint margin = disk.total.percent(kIndexMarginPercent).least(kMaxIndexMargin);
  return DiskUsage{disk.total, disk.free - margin};
}

Status PosixFileSystem::check_root() {
  struct stat held;
  if (::fstat(paths_.root(), &held) != 0) return os_error(errno, "look at", root_path_);
  const auto walk = posix::walk_trusted_path(root_path_);
  // The walk may lack descriptors, or a `chown -R` may have given root's symlink to the site. It
  // suffices that the path still leads to the directory which an earlier walk has approved.
  const int error = walk ? 0 : walk.error();
  struct stat named = walk ? walk->end.status : held;
  const bool exists =
      walk || ((error == EMFILE || error == ENFILE || error == posix::kForeignSymlink) &&
               ::stat(root_path_.c_str(), &named) == 0);
  const bool is_held = exists && held.st_dev == named.st_dev && held.st_ino == named.st_ino;
  has_unsafe_path_ = is_held && error == posix::kForeignSymlink;
  if (is_held) return {};
  if (posix::is_refusal(error))
    return fail(Error::Code::refused, posix::walk_error_text(root_path_, error));
  if (!exists) {
    return fail(Error::Code::refused,
                fmt::format("the folder '{}' is gone: mount it or put it back", root_path_));
  }
  return fail(
      Error::Code::refused,
      fmt::format("'{}' is no longer the directory that the server opened: it was replaced, or a "
                  "file system was mounted or unmounted there; Syncline tries the new one",
                  root_path_));
}

Result<RootDirectory> PosixFileSystem::describe() const {
  struct stat raw;
  if (::fstat(root(), &raw) != 0) return os_error(errno, "look at", root_path_);
  RootDirectory directory{{posix::to_file_stat(raw), posix::has_acl(root())}};
  if (struct statx more{}; ::statx(root(), "", AT_EMPTY_PATH, STATX_BTIME, &more) == 0 &&
                           (more.stx_mask & STATX_BTIME) != 0)
    directory.birth_ns = more.stx_btime.tv_sec * 1'000'000'000 + more.stx_btime.tv_nsec;
  const posix::PathEnd& walk = paths_.walk();
  directory.location = walk.end.location;
  for (const posix::PathStep& step : std::span(walk.above).last(walk.replaceable_names))
    directory.replaceable.push_back(
        {posix::to_file_stat(step.status), posix::has_acl(step.place.get())});
  return directory;
}

std::int64_t PosixFileSystem::now_ns() {
  timespec now;
  ::clock_gettime(CLOCK_REALTIME, &now);
  return std::int64_t{now.tv_sec} * 1'000'000'000 + now.tv_nsec;
}

void survive_lease_breaks() {
  struct sigaction current;
  if (::sigaction(SIGIO, nullptr, &current) == 0 && current.sa_handler == SIG_DFL)
    ::signal(SIGIO, SIG_IGN);
}

}  // namespace

static Result<std::unique_ptr<FileSystem>> open_root(const std::string& root, bool use_openat2) {
  survive_lease_breaks();
  auto walk = posix::walk_trusted_path(root);
  auto fd = walk.and_then(posix::open_walked_directory);
  if (!fd && posix::is_refusal(fd.error()))
    return fail(Error::Code::refused, posix::walk_error_text(root, fd.error()));
  if (!fd) return os_error(fd.error(), "open the folder", root);
  return std::make_unique<PosixFileSystem>(*std::move(fd), root, *std::move(walk), use_openat2);
}

void set_shared_with_site(FileSystem& fs, bool is_shared) {
  dynamic_cast<PosixFileSystem&>(fs).set_shared(is_shared);
}

Result<RootDirectory> describe_root(const FileSystem& fs) {
  if (const auto* disk = dynamic_cast<const PosixFileSystem*>(&fs)) return disk->describe();
  return fail(Error::Code::unsupported, "the folder is not on a disk");
}

std::string location_behind_unsafe_path(const FileSystem& fs) {
  return dynamic_cast<const PosixFileSystem&>(fs).location_behind_unsafe_path();
}

std::string path_to_open_root(const FileSystem& fs) {
  return posix::path_through(dynamic_cast<const PosixFileSystem&>(fs).root());
}

Result<std::unique_ptr<FileSystem>> open_file_system(const std::string& root) {
  return open_root(root, true);
}

Result<std::unique_ptr<FileSystem>> posix::open_file_system_stepwise(const std::string& root) {
  return open_root(root, false);
}

}  // namespace syncline
