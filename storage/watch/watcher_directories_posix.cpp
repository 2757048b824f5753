#include "storage/watch/watcher_directories.h"

#include <dirent.h>
#include <fcntl.h>
#include <linux/openat2.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <tuple>
#include <vector>

#include "protocol/access_rule.h"
#include "protocol/limits.h"
#include "protocol/record.h"
#include "storage/posix/foreign_mount.h"

namespace syncline {
namespace {

using posix::Fd;
using Walk = WatchTree::Walk;
using EventKind = WatchEvent::Kind;

constexpr int kOpenDirectory = O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC | O_NONBLOCK;
// Opening or watching a directory (10 us) costs as much as listing this many entries.
constexpr std::size_t kDirectoryCost = 8;
constexpr std::size_t kRetriedDirectories = 64;
constexpr int kMountedTwice = -1;  // in the place of an errno

// A directory with a mount on it counts as gone, because it is not synced.
bool is_gone(int error) {
  return error == ENOENT || error == EXDEV || error == ENOTDIR || error == ELOOP;
}
bool will_pass(int error) { return error == EMFILE || error == ENFILE || error == ENOMEM; }

// Where openat2 is missing (Linux < 5.6) or filtered: the same, component by component.
Fd open_stepwise(int root, const std::string& path) {
  const dev_t device = posix::device_of(root);
  Fd at(openat(root, ".", kOpenDirectory));
  for (std::size_t begin = 0; at.valid() && begin <= path.size();) {
    const std::size_t end = std::min(path.find('/', begin), path.size());
    const std::string name = path.substr(begin, end - begin);
    if (posix::is_foreign_directory(at.get(), name.c_str(), device)) {
      errno = EXDEV;
      return Fd();
    }
    at = Fd(openat(at.get(), name.c_str(), kOpenDirectory));
    begin = end + 1;
  }
  return at;
}

// Fails with EXDEV at a mount point, because a mount that hangs would block the event loop.
Fd open_path(int root, const std::string& path) {
  if (path.empty()) return Fd(openat(root, ".", kOpenDirectory));
  open_how how{};
  how.flags = static_cast<decltype(how.flags)>(kOpenDirectory);
  how.resolve = RESOLVE_BENEATH | RESOLVE_NO_SYMLINKS | RESOLVE_NO_MAGICLINKS | RESOLVE_NO_XDEV;
  Fd fd(static_cast<int>(syscall(SYS_openat2, root, path.c_str(), &how, sizeof how)));
  if (!fd.valid() && (errno == ENOSYS || errno == EPERM)) return open_stepwise(root, path);
  return fd;
}

// Returns the device of `root` if a directory's link count there is 2 plus its subdirectories. That
// holds on ext2 to ext4, XFS and tmpfs.
std::optional<dev_t> device_that_counts(int root) {
  struct statfs system{};
  struct stat found{};
  if (fstatfs(root, &system) != 0 || fstat(root, &found) != 0) return std::nullopt;
  const auto magic = static_cast<std::uint32_t>(system.f_type);
  const bool counts = magic == 0xEF53 || magic == 0x58465342 || magic == 0x01021994;  // statfs(2)
  return counts ? std::optional(found.st_dev) : std::nullopt;
}

// Also false where the kernel does not tell (Linux < 5.8).
bool is_same_mount(const Fd& a, const Fd& b) {
  const auto mount_of = [](const Fd& fd) {
    struct statx found{};
    const bool told = statx(fd.get(), "", AT_EMPTY_PATH, STATX_MNT_ID, &found) == 0 &&
                      (found.stx_mask & STATX_MNT_ID) != 0;
    return told ? std::optional(found.stx_mnt_id) : std::nullopt;
  };
  const auto mount = mount_of(a);
  return mount && mount == mount_of(b);
}

std::string join(const std::string& directory, std::string_view name) {
  return directory.empty() ? std::string(name) : directory + "/" + std::string(name);
}

WatchEvent event(EventKind kind, std::string path, bool directory, std::string reason = {}) {
  return {kind, std::move(path), {}, directory, false, std::move(reason)};
}

WatchEvent vanished_subtree(std::string path) {
  return {EventKind::vanished, std::move(path), {}, true, true, {}};
}

// Reports the access rules of a directory that has just got its watch. Its listing may come to them
// long after the files that they protect have been reported.
void report_access_rules(const Fd& directory, const std::string& path, const Watcher::Sink& sink) {
  for (const std::string_view name : kUsualRuleNames) {
    struct stat found{};
    if (fstatat(directory.get(), std::string(name).c_str(), &found, AT_SYMLINK_NOFOLLOW) != 0 ||
        S_ISDIR(found.st_mode))
      continue;
    sink(event(EventKind::arrived, path, true));
    WatchEvent rule = event(EventKind::arrived, join(path, name), false);
    rule.file = S_ISREG(found.st_mode);
    sink(std::move(rule));
  }
}

std::string explain(int error, const std::string& path) {
  if (error == kMountedTwice)
    return "'" + path + "' is a second mount of another watched directory";
  if (error == ENOSPC) {
    return "the kernel's limit of watched directories is reached at '" + path +
           "': raise fs.inotify.max_user_watches (sysctl)";
  }
  return "cannot watch '" + path + "': " + std::strerror(error);
}

}  // namespace

struct DirectoryWatches::Listing {
  Id id;
  Walk walk;
  std::uint32_t number;
  DIR* dir;
  bool has_news = false;  // of the initial walk: the directory has changed since start()
  Listing(Id id_, Walk walk_, std::uint32_t number_, DIR* dir_)
      : id(id_), walk(walk_), number(number_), dir(dir_) {}
  Listing(const Listing&) = delete;
  ~Listing() { closedir(dir); }
};

DirectoryWatches::DirectoryWatches(Fd root, InotifyCalls& calls)
    : root_(std::move(root)),
      calls_(calls),
      device_(posix::device_of(root_.get())),
      counted_(device_that_counts(root_.get())) {}
DirectoryWatches::~DirectoryWatches() = default;

Status DirectoryWatches::start() {
  clock_gettime(CLOCK_REALTIME, &start_time_);
  const int watch = calls_.add(root_.get(), true);
  if (watch == -ENOENT)
    return fail(Error::Code::unsupported, "cannot watch the folder: /proc is not mounted");
  if (watch == -ENOSPC) return fail(Error::Code::full, explain(ENOSPC, "."));
  if (watch < 0) return fail(Error::Code::io, explain(-watch, "."));
  tree_.set_watch(WatchTree::root, watch);
  queue_walk(WatchTree::root, Walk::initial);
  return {};
}

void DirectoryWatches::queue_walk(Id id, Walk walk) {
  const Walk before = tree_.node(id).walk;
  if (walk <= before) return;
  tree_.set_walk(id, walk);
  if (walk == Walk::fresh && before != Walk::fresh)
    new_queue_.push_back(id);
  else if (before == Walk::none)
    queue_.push_back(id);
}

// This process, or the machine, has too many files open.
void DirectoryWatches::starve(Id id, Walk walk, int error) {
  starved_ = true;
  problem_ = explain(error, id == WatchTree::root ? "." : tree_.path(id));
  is_at_limit_ = error == ENOSPC;
  queue_walk(id, walk);
}

// Opens the directory by its path, and checks its identity. Sets errno on failure.
Fd DirectoryWatches::open_verified(Id id) {
  Fd directory = open_path(root_.get(), tree_.path(id));
  if (!directory.valid()) return Fd();
  const int watch = calls_.add(directory.get(), id == WatchTree::root);
  if (watch >= 0 && watch == tree_.node(id).watch) return directory;
  if (watch >= 0 && tree_.find_watch(watch) == WatchTree::none) calls_.remove(watch);
  errno = watch < 0 && watch != -ENOSPC ? -watch : ENOENT;  // ENOSPC: it is another directory
  return Fd();
}

void DirectoryWatches::recheck(Id parent, std::string_view name, const Sink& sink) {
  const Fd directory = open_verified(parent);
  if (!directory.valid()) return queue_walk(parent, Walk::again);
  recheck_in({parent, std::string(name), directory.get()}, Walk::fresh, sink);
}

void DirectoryWatches::recheck_in(const Name& at, Walk walk, const Sink& sink) {
  const Fd directory = open_path(at.parent_fd, at.name);
  if (directory.valid()) return attach(at, directory, walk, sink);
  if (will_pass(errno)) return starve(at.parent, Walk::again, errno);
  if (!is_gone(errno)) return cannot_watch(at, errno, walk, sink);
  drop_at(at, sink);
}

// Returns true if there is certainly no subdirectory. The first walk then skips the listing.
bool DirectoryWatches::has_no_directory(const Fd& directory) const {
  struct stat found{};
  return counted_ && fstat(directory.get(), &found) == 0 && found.st_dev == *counted_ &&
         found.st_nlink == 2;
}

// An empty name means `directory` itself. Goes by the ctime, which an application cannot set.
bool DirectoryWatches::has_changed_since_start(int directory, const char* name) const {
  struct stat found{};
  return fstatat(directory, name, &found, AT_SYMLINK_NOFOLLOW | AT_EMPTY_PATH) == 0 &&
         std::tie(found.st_ctim.tv_sec, found.st_ctim.tv_nsec) >
             std::tie(start_time_.tv_sec, start_time_.tv_nsec);
}

// Watches `directory`, which is now at `at`. Queues a listing if it is new there.
void DirectoryWatches::attach(const Name& at, const Fd& directory, Walk walk, const Sink& sink) {
  const std::string path = join(tree_.path(at.parent), at.name);
  if (path.size() >= limits::path_bytes || depth_of(path) > limits::path_depth) {
    drop_at(at, sink);
    if (walk != Walk::initial) sink(event(EventKind::arrived, path, true));  // a read reports it
    return;
  }
  if (posix::device_of(directory.get()) != device_) return drop_at(at, sink);  // it is not synced
  int watch = calls_.add(directory.get(), false);
  if (watch < 0) return cannot_watch(at, -watch, walk, sink);
  const Id known = tree_.find_watch(watch);
  const Id here = tree_.find(at.parent, at.name);
  if (known != WatchTree::none && known == here) {
    if (walk == Walk::again) queue_walk(here, walk);
    return;
  }
  if (known != WatchTree::none) {
    if (const Fd elsewhere = open_verified(known); elsewhere.valid()) {
      if (is_same_mount(directory, elsewhere)) return drop_at(at, sink);  // renamed back just now
      return cannot_watch(at, kMountedTwice, walk, sink);
    }
    if (take_over(known, at, sink)) return;
    if (tree_.find_watch(watch) != WatchTree::none) return;
  } else if (here != WatchTree::none) {
    drop(here, sink);
  }
  // The watch was removed with the dropped subtree, so add it again.
  if (known != WatchTree::none) watch = calls_.add(directory.get(), false);
  if (watch < 0) return cannot_watch(at, -watch, walk, sink);
  const Id added = tree_.add(at.parent, at.name);
  tree_.set_watch(added, watch);
  if (walk != Walk::initial) report_access_rules(directory, path, sink);
  if (walk != Walk::initial || !has_no_directory(directory) ||
      has_changed_since_start(directory.get(), ""))
    queue_walk(added, walk == Walk::again ? Walk::fresh : walk);
}

// `known` was renamed to `at`, and the events that say so are still to come or were lost.
bool DirectoryWatches::take_over(Id known, const Name& at, const Sink& sink) {
  if (tree_.is_below(at.parent, known)) {
    // It would be below itself: the tree is too old to be updated piecemeal. Listing again forgets
    // `known` and finds it anew.
    sink(event(EventKind::rescan, "", true,
               "directories were renamed faster than they could be followed"));
    queue_walk(WatchTree::root, Walk::again);
    return false;
  }
  const int watch = tree_.node(known).watch;
  drop_at(at, sink);
  if (tree_.find_watch(watch) != known) return false;  // it was below what was dropped
  std::string from = tree_.path(known);
  tree_.move(known, at.parent, at.name);
  sink({EventKind::moved, tree_.path(known), std::move(from), true, true, {}});
  return true;
}

// Remembers a directory that cannot be watched. What happens in it is found by scans only.
void DirectoryWatches::cannot_watch(const Name& at, int error, Walk walk, const Sink& sink) {
  Id here = tree_.find(at.parent, at.name);
  const bool known = here != WatchTree::none && tree_.node(here).unwatchable;
  if (here != WatchTree::none && !known) {
    drop(here, sink);
    here = WatchTree::none;
  }
  if (here == WatchTree::none) here = tree_.add(at.parent, at.name);
  tree_.set_unwatchable(here, true);
  const std::string path = tree_.path(here);
  problem_ = explain(error, path);
  is_at_limit_ = error == ENOSPC;
  if (!known && walk != Walk::initial) sink(event(EventKind::rescan, path, true, problem_));
}

// Forgets a directory that has gone. Its latest events may be lost, unless the kernel has ended its
// watch. In that case the directory was empty, and all its events were read.
void DirectoryWatches::drop(Id id, const Sink& sink) {
  const WatchTree::Node& node = tree_.node(id);
  const bool all_heard = node.watch < 0 && !node.unwatchable && node.first_child == WatchTree::none;
  if (!all_heard) sink(vanished_subtree(tree_.path(id)));
  tree_.remove(id, [this](Id each, int watch) {
    if (watch >= 0) calls_.remove(watch);
    if (active_ && active_->id == each) active_.reset();
  });
}

void DirectoryWatches::drop_at(const Name& at, const Sink& sink) {
  if (const Id here = tree_.find(at.parent, at.name); here != WatchTree::none) drop(here, sink);
}

// A full listing is costly, so it waits until one of a few directories can be watched again.
void DirectoryWatches::retry_unwatched() {
  for (const Id id : tree_.list_unwatchable(kRetriedDirectories)) {
    if (tree_.node(id).watch >= 0) continue;  // it cannot be listed, which no limit explains
    const Fd directory = open_path(root_.get(), tree_.path(id));
    const int watch = directory.valid() ? calls_.add(directory.get(), false) : -1;
    if (watch < 0 || tree_.find_watch(watch) != WatchTree::none) continue;
    calls_.remove(watch);
    return list_again(WatchTree::root);
  }
}

std::vector<std::string> DirectoryWatches::unwatched_paths(std::size_t most) const {
  std::vector<std::string> paths;
  if (starved_ || tree_.unwatchable() > most) return paths;
  for (const Id id : tree_.list_unwatchable(most)) paths.push_back(tree_.path(id));
  return paths;
}

void DirectoryWatches::forgotten(int watch) {
  if (const Id id = tree_.find_watch(watch); id != WatchTree::none) tree_.set_watch(id, -1);
}

bool DirectoryWatches::moved(int watch, Id parent, std::string_view name, const Sink& sink) {
  const Id id = tree_.find_watch(watch);
  if (id == WatchTree::none) return false;
  if (const Fd directory = open_verified(parent); directory.valid()) {
    if (const Fd now = open_path(directory.get(), std::string(name)); now.valid()) {
      const int found = calls_.add(now.get(), false);
      if (found >= 0 && tree_.find_watch(found) == WatchTree::none) calls_.remove(found);
      if (found != watch) return false;
    }
  }
  const Id here = tree_.find(parent, name);
  if (here == id) return true;
  if (tree_.is_below(parent, id)) return false;
  if (here != WatchTree::none) {
    if (tree_.is_below(id, here)) return false;
    drop(here, sink);
  }
  tree_.move(id, parent, name);
  return true;
}

// Opening the directory for `walk` has failed with `error`. Corrects the tree from the nearest
// directory above that is in its place.
void DirectoryWatches::heal(Id id, Walk walk, int error, const Sink& sink) {
  Id at = id;
  const int watch = tree_.node(id).watch;
  while (at != WatchTree::root) {
    const Id parent = tree_.node(at).parent;
    if (const Fd directory = open_verified(parent); directory.valid()) {
      recheck_in({parent, tree_.node(at).name, directory.get()}, Walk::fresh, sink);
      break;
    }
    if (will_pass(errno)) return starve(id, Walk::fresh, errno);
    at = parent;
  }
  if (id == WatchTree::root || watch < 0 || tree_.find_watch(watch) != id) return;
  // It was renamed away and back, so its listing is still owed. That does not explain a root that
  // cannot be verified, and retrying would then never end.
  const bool came_back = is_gone(error) && at != WatchTree::root;
  if (came_back || tree_.node(id).walk != Walk::none) return queue_walk(id, walk);
  if (tree_.node(id).unwatchable) return;
  // Still there, but it cannot be opened by its path (no search permission above it).
  tree_.set_unwatchable(id, true);
  problem_ = explain(error, tree_.path(id));
  is_at_limit_ = error == ENOSPC;
  sink(event(EventKind::rescan, tree_.path(id), true, problem_));
}

void DirectoryWatches::open_next(const Sink& sink) {
  std::deque<Id>& queue = new_queue_.empty() ? queue_ : new_queue_;
  const Id id = queue.front();
  queue.pop_front();
  Walk walk = tree_.node(id).walk;
  if (walk == Walk::none) return;
  tree_.set_walk(id, Walk::none);
  Fd directory = open_verified(id);
  DIR* dir = directory.valid() ? fdopendir(directory.get()) : nullptr;
  if (dir == nullptr && will_pass(errno)) return starve(id, walk, errno);
  if (dir == nullptr) return heal(id, walk, errno, sink);
  directory.release();
  if (tree_.node(id).unwatchable) walk = Walk::fresh;
  tree_.set_unwatchable(id, false);
  active_ = std::make_unique<Listing>(id, walk, ++listings_, dir);
  // Reports the directory together with its entries, so that peers can create all in one batch.
  if (walk == Walk::fresh && id != WatchTree::root)
    sink(event(EventKind::arrived, tree_.path(id), true));
  // An upload that came before its directory's watch would wait for the whole first scan.
  active_->has_news =
      walk == Walk::initial && id != WatchTree::root && has_changed_since_start(dirfd(dir), "");
  if (active_->has_news) sink(event(EventKind::attributes, tree_.path(id), true));
}

void DirectoryWatches::list_entry(const std::string& directory, const char* name, FileType type,
                                  const Sink& sink) {
  const Id id = active_->id;
  const Walk walk = active_->walk;
  const std::uint32_t number = active_->number;
  if (is_own_name(name)) return;
  if (type == FileType::directory) {
    recheck_in({id, name, dirfd(active_->dir)}, walk, sink);
    const Id child = tree_.find(id, name);
    if (child != WatchTree::none) tree_.set_seen(child, number);
  } else if (walk == Walk::fresh ||
             (active_->has_news && has_changed_since_start(dirfd(active_->dir), name))) {
    WatchEvent found = event(EventKind::arrived, join(directory, name), false);
    found.file = type == FileType::file;
    sink(std::move(found));
  }
}

// Handles the names that are in the tree but were not in the listing.
void DirectoryWatches::finish_listing(const Sink& sink) {
  std::vector<std::string> unseen;
  const Id id = active_->id;
  for (Id child = tree_.node(id).first_child; child != WatchTree::none;
       child = tree_.node(child).next) {
    if (tree_.node(child).seen != active_->number) unseen.push_back(tree_.node(child).name);
  }
  const std::unique_ptr<Listing> done = std::move(active_);
  for (const std::string& name : unseen)
    recheck_in({id, name, dirfd(done->dir)}, Walk::fresh, sink);
}

std::size_t DirectoryWatches::list_some(std::size_t budget, const Sink& sink) {
  const std::string directory = tree_.path(active_->id);
  std::size_t spent = 0;
  while (active_ && spent < budget) {
    errno = 0;
    const dirent* entry = readdir(active_->dir);
    ++spent;
    if (entry == nullptr) {
      if (errno != 0) {
        problem_ = "cannot list '" + directory + "': " + std::strerror(errno);
        tree_.set_unwatchable(active_->id, true);
        sink(event(EventKind::rescan, directory, true, problem_));
        active_.reset();
        break;
      }
      finish_listing(sink);
      break;
    }
    const std::string_view name = entry->d_name;
    if (name == "." || name == "..") continue;
    const FileType type = posix::type_of(dirfd(active_->dir), *entry);
    if (type == FileType::directory) spent += kDirectoryCost;
    list_entry(directory, entry->d_name, type, sink);
  }
  return spent;
}

bool DirectoryWatches::walk(std::size_t budget, const Sink& sink) {
  starved_ = false;
  while (budget > 0 && !starved_ && has_listings()) {
    if (!active_) {
      open_next(sink);
      budget -= std::min(budget, kDirectoryCost);
    } else {
      budget -= std::min(budget, list_some(budget, sink));
    }
  }
  const bool initial = tree_.initial_walks() > 0 || (active_ && active_->walk == Walk::initial);
  if (!started_ && !initial && !starved_) {
    started_ = true;
    sink(event(EventKind::rescan, "", true,
               tree_.unwatchable() > 0 ? problem_ : "watching has begun"));
  }
  return !starved_ && has_listings();
}

bool DirectoryWatches::lists_new_directory() const {
  return !new_queue_.empty() || (active_ && active_->walk == Walk::fresh);
}

}  // namespace syncline
