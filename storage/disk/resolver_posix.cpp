#include "storage/disk/resolver_posix.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <linux/openat2.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>

#include "protocol/record.h"
#include "storage/posix/access.h"
#include "storage/posix/foreign_mount.h"
#include "storage/posix/privileges.h"

namespace syncline::posix {
namespace {

// Stands beside the values of errno, for a path in a private directory of root's.
constexpr int kInPrivateDirectory = -3;

struct HeldDirectories final : FileSystem::Hold {
  explicit HeldDirectories(const Resolver& resolver) : of(resolver), before(current) {
    current = this;
  }
  ~HeldDirectories() override { current = before; }
  HeldDirectories(const HeldDirectories&) = delete;
  HeldDirectories& operator=(const HeldDirectories&) = delete;
  void renew() override { open.clear(); }

  static thread_local HeldDirectories* current;
  const Resolver& of;
  HeldDirectories* const before;
  std::vector<std::pair<std::string, std::shared_ptr<Fd>>> open;  // by path
};
thread_local HeldDirectories* HeldDirectories::current = nullptr;

// True for .syncline, .syncline/staging and .syncline/staging/3f. False for directories that only
// pass through staging: they have longer names, and belong to the application.
bool is_fixed_private_directory(std::string_view path) {
  if (!is_private_path(path)) return path == kOwnDirectory;
  const auto depth = std::ranges::count(path, '/');
  return depth < 2 || (depth == 2 && path.substr(path.rfind('/') + 1).size() <= 2);
}

// True if the application may have put a directory at this path or above it. In the store, those
// are the entries that have come out of the tree, whose names folder_names::swap() makes.
bool may_be_sites(std::string_view path) {
  if (path.substr(0, path.find('/')) != kOwnDirectory) return true;
  return path.starts_with(".syncline/staging/") && path.find("/swap-") != path.npos;
}

}  // namespace

std::unexpected<Error> private_directory_error(std::string_view path) {
  return fail(Error::Code::unsupported,
              fmt::format("'{}' is not synced, because only root may enter it", path),
              Error::Cause::private_directory);
}

bool is_private_path(std::string_view path) {
  return path.starts_with(".syncline/") && !path.starts_with(".syncline/folder");
}

Resolver::Resolver(Fd root, PathEnd walk, bool use_openat2)
    : root_(std::make_shared<Fd>(std::move(root))),
      walk_(std::move(walk)),
      device_(device_of(root_->get())),
      user_(::geteuid()),
      reads_private_files_(read_privileges().reads_private_files),
      has_openat2_(use_openat2) {}

Status Resolver::open_store(const std::string& root_path, const std::string& in_home) {
  root_path_ = root_path;
  store_in_home_ = in_home;
  private_directories_.clear();
  return fix_store();
}

std::string Resolver::store_path() const {
  const std::lock_guard lock(store_mutex_);
  return store_ ? store_->path() : "";
}

Status Resolver::fix_store() {
  if (root_path_.empty()) return {};
  return store()
      .and_then([this](const auto& found) { return found->fix(root()); })
      .and_then([this] { return private_directory(kOwnDirectory).transform([](const auto&) {}); });
}

Result<std::shared_ptr<const Store>> Resolver::store() {
  const std::lock_guard lock(store_mutex_);
  if (store_ && !store_->is_removed()) return store_;
  inner_store_ = 0;  // a new directory may get its number
  auto opened = Store::open(root(), walk_, root_path_, store_in_home_);
  if (!opened) return std::unexpected(opened.error());
  if (opened->is_inside()) inner_store_ = opened->inode();
  return store_ = std::make_shared<const Store>(*std::move(opened));
}

Result<Fd> Resolver::open(std::string_view path, int flags, std::string_view verb) {
  std::shared_ptr<Fd> base;
  std::string_view rest = path;
  if (is_private_path(path)) {
    std::string_view above = parent_path(path);
    while (!is_fixed_private_directory(above)) above = parent_path(above);
    auto checked = private_directory(above);
    if (!checked) return std::unexpected(checked.error());
    base = *std::move(checked);
    rest.remove_prefix(above.size() + 1);
  } else if (HeldDirectories::current && (flags & O_DIRECTORY) == 0 &&
             path.find('/') != path.npos) {
    // After a failure, the walk below gives the error its right words.
    if (const auto at = place(path)) {
      base = at->directory;
      rest.remove_prefix(path.size() - at->name.size());
    }
  }
  const bool is_checked = (reads_private_files_ || inner_store_ != 0) && may_be_sites(path);
  const auto open_with = [&](int with) {
    const int from = base ? base->get() : root();
    return is_checked ? open_checking_each_name(from, rest, with) : open_beneath(from, rest, with);
  };
  int fd = open_with(flags);
  // Root in a container may not use O_NOATIME on the files of unmapped users.
  if (fd < 0 && errno == EPERM) fd = open_with(flags & ~O_NOATIME);
  if (fd < 0 && errno == kInPrivateDirectory) return private_directory_error(path);
  if (fd < 0) return os_error(errno, verb, path);
  return Fd(fd);
}

bool Resolver::is_roots_private(int parent, const char* name, const struct stat& entry) const {
  return S_ISDIR(entry.st_mode) && entry.st_ino != walk_.end.status.st_ino &&
         only_root_has(S_IXOTH, parent, name, entry) && refuses_private_directories();
}

bool Resolver::refuses_private_directories() const {
  struct stat folder;
  return reads_private_files_ && (is_shared_ || ::fstat(root(), &folder) != 0 ||
                                  !only_root_has(S_IWOTH, root(), ".", folder));
}

// The application can give any name to a store inside the folder, and can move a private directory
// of root's into the folder. Their files must not be published, so each directory on the way is
// checked through the descriptor that the next step uses.
int Resolver::open_checking_each_name(int base, std::string_view path, int flags) {
  for (Fd at;;) {
    const std::size_t slash = path.find('/');
    const bool is_last = slash == path.npos;
    Fd next(open_beneath(at.valid() ? at.get() : base, path.substr(0, slash),
                         is_last ? flags : O_PATH | O_DIRECTORY));
    struct stat raw;
    if (!next.valid() || ::fstat(next.get(), &raw) != 0) return -1;
    if (S_ISDIR(raw.st_mode) && is_inner_store(raw.st_ino)) {
      errno = ENOENT;
      return -1;
    }
    if (is_roots_private(next.get(), ".", raw)) {
      errno = kInPrivateDirectory;
      return -1;
    }
    if (is_last) return next.release();
    at = std::move(next);
    path.remove_prefix(slash + 1);
  }
}

int Resolver::open_beneath(int base, std::string_view path, int flags) {
  flags |= O_CLOEXEC | O_NOFOLLOW;
  // A FIFO must not block us. openat2() refuses these flags together with O_PATH.
  if ((flags & O_PATH) == 0) flags |= O_NONBLOCK | O_NOCTTY;
  if (path.empty()) path = ".";
  if (has_openat2_.load(std::memory_order_relaxed)) {
    open_how how{};
    how.flags = static_cast<std::uint64_t>(flags);
    how.resolve = RESOLVE_BENEATH | RESOLVE_NO_SYMLINKS | RESOLVE_NO_XDEV;
    const std::string name(path);
    int fd = -1;
    do {
      fd = static_cast<int>(::syscall(SYS_openat2, base, name.c_str(), &how, sizeof how));
    } while (fd < 0 && errno == EINTR);
    const bool may_have_subvolumes = major(device_) == 0;  // RESOLVE_NO_XDEV lets them pass
    // Linux before 5.6 answers ENOSYS. Old container runtimes answer EPERM to unknown calls.
    if (fd >= 0 || (errno != ENOSYS && errno != EPERM))
      return may_have_subvolumes ? unless_mounted(fd, base, path) : fd;
    if (errno == ENOSYS) has_openat2_.store(false, std::memory_order_relaxed);
  }
  return unless_mounted(open_step_by_step(base, path, flags), base, path);
}

// A mount or Btrfs subvolume inside the folder may be gone tomorrow, which must not delete its
// files on other nodes. Only directories are compared: overlayfs gives files devices of their own.
int Resolver::unless_mounted(int fd, int base, std::string_view path) {
  struct stat raw;
  if (fd < 0 || ::fstat(fd, &raw) != 0 || raw.st_dev == device_) return fd;
  const std::string_view parent = parent_path(path);
  if (!S_ISDIR(raw.st_mode) &&
      (parent.empty() || Fd(open_beneath(base, parent, O_PATH | O_DIRECTORY)).valid()))
    return fd;
  ::close(fd);
  errno = EXDEV;
  return -1;
}

int Resolver::open_step_by_step(int base, std::string_view path, int flags) const {
  Fd at;
  while (true) {
    const std::size_t slash = path.find('/');
    const std::string name(path.substr(0, slash));
    if (is_foreign_directory(base, name.c_str(), device_)) {
      errno = EXDEV;
      return -1;
    }
    const bool is_last = slash == std::string_view::npos;
    Fd next(::openat(base, name.c_str(),
                     is_last ? flags : O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
    if (!next.valid()) return -1;
    if (is_mounted_in(base, next.get()) || (!is_last && device_of(next.get()) != device_)) {
      errno = EXDEV;
      return -1;
    }
    if (is_last) return next.release();
    at = std::move(next);
    base = at.get();
    path.remove_prefix(slash + 1);
  }
}

Result<std::shared_ptr<Fd>> Resolver::private_directory(std::string_view path) {
  std::shared_ptr<Fd> fd;
  {
    const std::lock_guard lock(mutex_);
    const auto found = private_directories_.find(path);
    if (found != private_directories_.end()) fd = found->second.fd;
  }
  struct stat raw;
  if (!fd || ::fstat(fd->get(), &raw) != 0 || raw.st_nlink == 0) {
    auto opened = open_private_directory(path);
    if (!opened) return opened;
    fd = *std::move(opened);
    if (::fstat(fd->get(), &raw) != 0) return os_error(errno, "look at", path);
    const std::lock_guard lock(mutex_);
    private_directories_[std::string(path)] = {fd, raw.st_ino};
  }
  if (raw.st_uid == user_ && (raw.st_mode & 077) == 0) return fd;
  return take_back(fd->get(), root(), path).transform([&] { return fd; });
}

Result<std::shared_ptr<Fd>> Resolver::open_private_directory(std::string_view path) {
  const auto share = [](Fd fd) { return std::make_shared<Fd>(std::move(fd)); };
  if (root_path_.empty()) return open(path, O_RDONLY | O_DIRECTORY, "open").transform(share);
  if (path == kOwnDirectory) {
    return store().transform(
        [&](const auto& found) { return share(Fd(::fcntl(found->fd(), F_DUPFD_CLOEXEC, 0))); });
  }
  // A job such as `find -empty -delete` may have removed it.
  if (const auto at = place(path)) (void)::mkdirat(at->fd(), at->c_name(), 0700);
  return open(path, O_RDONLY | O_DIRECTORY, "open").transform(share);
}

bool Resolver::is_private_directory(ino_t inode) {
  const std::lock_guard lock(mutex_);
  return std::ranges::any_of(private_directories_,
                             [&](const auto& item) { return item.second.inode == inode; });
}

Result<Place> Resolver::place(std::string_view path) {
  const std::string_view parent = parent_path(path);
  if (parent.empty()) return Place{root_, std::string(path.empty() ? "." : path)};
  const auto in = [&](std::shared_ptr<Fd> directory) {
    return Place{std::move(directory), std::string(path.substr(parent.size() + 1))};
  };
  if (is_private_path(path) && is_fixed_private_directory(parent))
    return private_directory(parent).transform(in);
  HeldDirectories* held = HeldDirectories::current;
  if (held && &held->of != this) held = nullptr;
  if (held) {
    for (const auto& [name, directory] : held->open)
      if (name == parent) return in(directory);
  }
  // The history has too many subdirectories to keep them open. The site may have made one before
  // its directory became the store, and may still hold it open.
  const bool is_of_history = parent_path(parent) == ".syncline/history";
  auto fd = open(parent, (is_of_history ? O_RDONLY : O_PATH) | O_DIRECTORY, "open the directory");
  if (!fd) return std::unexpected(fd.error());
  if (const Status ours = is_of_history ? take_back(fd->get(), root(), parent) : Status{}; !ours)
    return std::unexpected(ours.error());
  Place out = in(std::make_shared<Fd>(*std::move(fd)));
  if (held) held->open.emplace_back(parent, out.directory);
  return out;
}

std::unique_ptr<FileSystem::Hold> Resolver::hold_directories() const {
  return std::make_unique<HeldDirectories>(*this);
}

}  // namespace syncline::posix
