#include "storage/disk/store_posix.h"

#include <dirent.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <linux/fs.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <filesystem>

#include "protocol/text/text.h"
#include "storage/disk/quota_project_posix.h"
#include "storage/disk/store_place.h"
#include "storage/posix/foreign_mount.h"
#include "storage/posix/trusted_path.h"

namespace syncline::posix {
namespace {

// The name of the store, and of a file in it by which it is recognised under another name. The name
// is reserved, so no application can have a node make such a file.
const std::string kOwnName(kOwnDirectory);

// A place for a store outside the folder: `parent`/`outer`/`inner`.
struct StoreSite {
  Fd parent;
  std::string path, outer, inner;
  bool is_final = false;    // a store that is here does not move to a better place
  bool is_suitable = true;  // otherwise a store is only looked for here, and none is made
  std::string store_path() const { return fmt::format("{}/{}/{}", path, outer, inner); }
};

Fd open_subdirectory(int parent, const std::string& name) {
  return Fd(::openat(parent, name.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
}

Fd open_or_make(int parent, const std::string& name) {
  if (::mkdirat(parent, name.c_str(), 0700) != 0 && errno != EEXIST) return Fd();
  return open_subdirectory(parent, name);
}

Fd duplicate(int fd) { return Fd(::fcntl(fd, F_DUPFD_CLOEXEC, 0)); }

// All zero if there is no such entry. "" is the directory itself.
struct stat status_at(int directory, const std::string& name = "") {
  struct stat raw{};
  if (::fstatat(directory, name.c_str(), &raw, AT_SYMLINK_NOFOLLOW | AT_EMPTY_PATH) != 0) return {};
  return raw;
}

bool is_encrypted(int directory) {
  int flags = 0;
  (void)::ioctl(directory, FS_IOC_GETFLAGS, &flags);
  return (flags & FS_ENCRYPT_FL) != 0;
}

// Equal devices are not enough: systemd's ReadWritePaths= makes bind mounts. And within one mount,
// Btrfs subvolumes and encryption forbid renames.
bool can_rename_between(int a, int b) {
  return device_of(a) == device_of(b) && is_encrypted(a) == is_encrypted(b) &&
         !are_on_different_mounts(a, b);
}

// True if the files of the folder `root` could be renamed into a new store in `parent`.
bool takes_files_of(int root, int parent) {
  const auto project = enforced_project(parent);
  return can_rename_between(root, parent) && (!project || project == enforced_project(root));
}

bool is_store(int parent, const std::string& name) {
  const Fd directory = open_subdirectory(parent, name);
  const struct stat self = status_at(directory.get()), sign = status_at(directory.get(), kOwnName);
  return S_ISREG(sign.st_mode) && self.st_uid == ::geteuid() && sign.st_uid == ::geteuid() &&
         (self.st_mode & 002) == 0;
}

void sign_store(int directory) {
  constexpr std::string_view text = "Syncline keeps its working files and past versions here.\n";
  const Fd file(
      ::openat(directory, kOwnName.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
  if (file.valid()) std::ignore = ::write(file.get(), text.data(), text.size());
}

// Returns the name of the first subdirectory that `fits`, or "". Leaves mount points out.
template <class Fits>
std::string find_subdirectory(int parent, Fits fits) {
  Fd fd = open_subdirectory(parent, ".");
  const std::unique_ptr<DIR, int (*)(DIR*)> stream(::fdopendir(fd.get()), ::closedir);
  if (!stream) return "";
  fd.release();
  const dev_t device = device_of(parent);
  while (const dirent* item = ::readdir(stream.get())) {
    const std::string name = item->d_name;
    if (name != "." && name != ".." && type_of(parent, *item) == FileType::directory &&
        !is_foreign_directory(parent, item->d_name, device) && fits(name))
      return name;
  }
  return "";
}

// Whatever was planted at `to` gets the name `from`.
bool move_back(int from_parent, const std::string& from, int to_parent, const std::string& to) {
  const auto rename = [&](unsigned flags) {
    return ::renameat2(from_parent, from.c_str(), to_parent, to.c_str(), flags) == 0;
  };
  return rename(RENAME_EXCHANGE) || rename(0);
}

// Opens `.syncline` in `parent` if it is a store. Whoever can write to `parent` may have renamed it
// while the node was down, but cannot have moved it to another directory.
Fd find_store(int parent) {
  const auto fits = [&](const std::string& name) { return is_store(parent, name); };
  const std::string name = fits(kOwnName) ? kOwnName : find_subdirectory(parent, fits);
  return name.empty() ? Fd() : open_subdirectory(parent, name);
}

// A store in one of these directories is outside the site already. It stays where release 1.6
// has put it.
bool holds_sites(const std::filesystem::path& directory) {
  return directory == "/srv" || directory == "/var/www" || directory == "/usr/share" ||
         directory == "/usr/local";
}

// Returns the best place first. Only what root controls ends the search: the top of the mount, "/",
// or a shared directory such as /tmp. So the site cannot hide a store by changing its directories.
std::vector<StoreSite> sites_for(int root, const PathEnd& walk, const std::string& root_path,
                                 const std::filesystem::path& in_home) {
  std::vector<StoreSite> sites;
  const bool is_through_symlink = walk.end.location != root_path;
  std::string by_path = fmt::format("work0-{}{}", std::ranges::count(root_path, '/'), root_path);
  std::ranges::replace(by_path, '/', '-');
  std::string below = walk.end.location.filename();
  for (std::size_t depth = 1; depth <= walk.above.size(); ++depth) {
    const PathStep& above = walk.above[walk.above.size() - depth];
    const bool is_shared = (above.status.st_mode & S_ISVTX) != 0;
    const bool is_trusted =
        depth >= walk.replaceable_names && is_roots_or_ours(above.status.st_uid);
    if (!above.location.has_relative_path() || (is_shared && is_trusted) ||
        are_on_different_mounts(root, above.place.get()))
      break;
    const auto add = [&](std::string name, bool is_final) {
      Fd parent = open_subdirectory(above.place.get(), ".");
      const bool is_suitable = !is_shared && takes_files_of(root, parent.get());
      sites.push_back(
          {std::move(parent), above.location, kOwnName, std::move(name), is_final, is_suitable});
    };
    // A deploy may point a symlink in the path to another release, so that must not name the store.
    // The other of the two names only serves to find a store again.
    if (!is_through_symlink) add(by_path, false);
    // Two folders "a-b" and "a/b" must not share a store.
    add(fmt::format("work{}-{}", depth, below), !is_through_symlink && holds_sites(above.location));
    if (is_through_symlink) add(by_path, false);
    below.insert(0, above.location.filename().string() + '-');
  }
  const std::filesystem::path home = in_home.parent_path().parent_path();
  if (Fd fd(::open(home.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
      fd.valid() && !are_on_different_mounts(root, fd.get())) {
    const bool is_suitable = takes_files_of(root, fd.get());
    sites.push_back({std::move(fd), home, in_home.parent_path().filename(), in_home.filename(),
                     false, is_suitable});
  }
  std::ranges::reverse(sites);
  return sites;
}

bool has_store(const StoreSite& site) {
  return is_store(site.parent.get(), site.outer) &&
         open_subdirectory(open_subdirectory(site.parent.get(), site.outer).get(), site.inner)
             .valid();
}

// Where Store::open() looks for a folder's store, and where it would find or make it now.
struct StorePaths {
  std::vector<std::string> searched;
  std::string chosen;  // "" for the folder itself
};

StorePaths store_paths(const std::string& root_path, const std::string& in_home) {
  const auto walk = walk_trusted_path(root_path);
  const auto root = walk.and_then(open_walked_directory);
  if (!root) return {};
  const std::vector<StoreSite> sites = sites_for(root->get(), *walk, root_path, in_home);
  const auto takes_store = [](const StoreSite& site) {
    return site.is_suitable && (is_store(site.parent.get(), site.outer) ||
                                ::faccessat(site.parent.get(), ".", W_OK, 0) == 0);
  };
  auto chosen = std::ranges::find_if(sites, has_store);
  if (chosen == sites.end()) chosen = std::ranges::find_if(sites, takes_store);
  StorePaths paths{{}, chosen == sites.end() ? "" : chosen->store_path()};
  for (const StoreSite& site : sites) paths.searched.push_back(site.store_path());
  return paths;
}

// The site can encrypt its folder, or put a Btrfs subvolume at a path that it may change. If the
// node then made a new store, or took one that the site has prepared, that would lie within the
// site's reach.
Status check_not_cut_off(const std::vector<StoreSite>& sites, int root, const PathEnd& walk) {
  const auto is_in_use = [&](const StoreSite& site) {
    return can_rename_between(root, site.parent.get()) && has_store(site);
  };
  if (std::ranges::any_of(sites, is_in_use) || is_store(root, kOwnName)) return {};
  for (const StoreSite& site : sites) {
    const bool is_roots_doing =
        walk.replaceable_names == 0 && device_of(root) != device_of(site.parent.get());
    if (is_roots_doing || !has_store(site)) continue;
    return fail(
        Error::Code::refused,
        fmt::format(
            "the folder has become a Btrfs subvolume or was encrypted, so no file can be moved to "
            "its history directory {}; if you did that, and not a hacked site, rename that "
            "directory, and then run: syncline folder resume --history-from NEW-PATH",
            printable(site.store_path())));
  }
  return {};
}

// Another user's directory is that of another node, unless `chown -R` explains its owner.
Fd open_outer(const StoreSite& site, int root, bool make) {
  if (make && !site.is_suitable) return Fd();
  const int parent = site.parent.get();
  Fd outer = site.outer == kOwnName ? find_store(parent) : Fd();
  if (!outer.valid())
    outer = make ? open_or_make(parent, site.outer) : open_subdirectory(parent, site.outer);
  const uid_t owner = status_at(outer.get()).st_uid;
  const bool is_ours =
      owner == ::geteuid() || owner == status_at(parent).st_uid || owner == status_at(root).st_uid;
  return is_ours && can_rename_between(root, outer.get()) ? std::move(outer) : Fd();
}

// Removes the `.syncline` of `site`, unless it holds the store of another folder.
void remove_if_unused(const StoreSite& site, int outer) {
  if (!find_subdirectory(outer, [](const std::string&) { return true; }).empty()) return;
  (void)::unlinkat(outer, kOwnName.c_str(), 0);
  (void)::unlinkat(site.parent.get(), site.outer.c_str(), AT_REMOVEDIR);
}

// Renames the store that is in use to the best place that takes it. If none does, it stays.
void move_to_best_site(const std::vector<StoreSite>& sites, int root) {
  for (auto from = sites.begin(); from != sites.end(); ++from) {
    // A store also stays in its quota project, unless the site may have planted it there.
    const bool stays = from->is_final || (enforced_project(from->parent.get()) &&
                                          is_store(from->parent.get(), from->outer));
    const Fd old_outer = open_outer(*from, root, false);
    if (!old_outer.valid() || !take_back(old_outer.get(), root, from->path) ||
        !open_subdirectory(old_outer.get(), from->inner).valid())
      continue;
    for (auto to = sites.begin(); to != from && !stays; ++to) {
      const Fd outer = open_outer(*to, root, true);
      if (outer.valid() && take_back(outer.get(), root, to->path) &&
          ::renameat(old_outer.get(), from->inner.c_str(), outer.get(), to->inner.c_str()) == 0)
        return remove_if_unused(*from, old_outer.get());
    }
    return;
  }
}

}  // namespace

Status take_back(int directory, int folder, std::string_view path) {
  const uid_t user = ::geteuid();
  struct stat before, after;
  if (::fstat(directory, &before) != 0) return os_error(errno, "look at", path);
  if (before.st_uid == user && (before.st_mode & 077) == 0) return {};
  // In a sticky directory such as /var/tmp anybody can plant a marker. Accepting it would give that
  // user the files of all others.
  const struct stat root = status_at(folder);
  const bool is_stranger =
      (root.st_mode & S_ISVTX) != 0 && before.st_uid != user && before.st_uid != root.st_uid;
  // The owner changes first, or the old owner could change the mode back.
  if (!is_stranger && ::fchown(directory, user, static_cast<gid_t>(-1)) == 0)
    (void)::fchmod(directory, 0700);
  if (::fstat(directory, &after) != 0) return os_error(errno, "look at", path);
  if (after.st_uid == user && (after.st_mode & 022) == 0) return {};
  return fail(Error::Code::refused,
              fmt::format("other users can write to '{0}' (owner {1}, mode {2:o}); in the folder, "
                          "run: chown -h {3} {0}",
                          path, after.st_uid, after.st_mode & 07777, user));
}

Store::Store(Fd parent, std::string name, Fd outer, Fd directory, std::string path)
    : parent_(std::move(parent)),
      name_(std::move(name)),
      outer_(std::move(outer)),
      directory_(std::move(directory)),
      path_(std::move(path)),
      inode_(status_at(directory_.get()).st_ino) {
  (void)::flock(outer_.get(), LOCK_SH | LOCK_NB);  // systemd-tmpfiles skips a locked directory
}

Result<Store> Store::open(int root, const PathEnd& walk, const std::string& root_path,
                          const std::string& in_home) {
  std::vector<StoreSite> sites = sites_for(root, walk, root_path, in_home);
  if (const Status whole = check_not_cut_off(sites, root, walk); !whole)
    return std::unexpected(whole.error());
  move_to_best_site(sites, root);
  Fd inside;
  for (const bool make : {false, true}) {
    if (make) inside = find_store(root);
    if (inside.valid() && enforced_project(root)) break;
    for (StoreSite& site : sites) {
      Fd outer = open_outer(site, root, make);
      if (!outer.valid() || !take_back(outer.get(), root, site.path)) continue;
      Fd directory =
          make ? open_or_make(outer.get(), site.inner) : open_subdirectory(outer.get(), site.inner);
      if (!can_rename_between(root, directory.get())) continue;
      if (make && !follow_project(root, directory.get())) {  // as in a user namespace
        (void)::unlinkat(directory.get(), "staging", AT_REMOVEDIR);
        (void)::unlinkat(outer.get(), site.inner.c_str(), AT_REMOVEDIR);
        continue;
      }
      if (inside.valid()) {  // the folder was a mount of its own until now
        const auto is_it = [&](const std::string& name) { return is_store(root, name); };
        const std::string name = find_subdirectory(root, is_it);
        if (::renameat(root, name.c_str(), outer.get(), site.inner.c_str()) != 0) continue;
        directory = open_subdirectory(outer.get(), site.inner);
        if (status_at(directory.get()).st_ino != status_at(inside.get()).st_ino) continue;
      }
      return Store(std::move(site.parent), site.outer, std::move(outer), std::move(directory),
                   site.store_path());
    }
  }
  if (!inside.valid()) inside = open_or_make(root, kOwnName);
  if (!inside.valid() && errno == ENOTDIR && ::unlinkat(root, kOwnName.c_str(), 0) == 0)
    inside = open_or_make(root, kOwnName);
  if (!inside.valid()) return os_error(errno, "make the directory", kOwnName);
  if (const Status taken = take_back(inside.get(), root, kOwnName); !taken)
    return std::unexpected(taken.error());
  Fd same = duplicate(inside.get());
  return Store(duplicate(root), kOwnName, std::move(same), std::move(inside), "");
}

bool Store::is_removed() const { return status_at(fd()).st_nlink == 0; }

Status Store::fix(int root) const {
  if (const Status taken = take_back(outer_.get(), parent_.get(), name_); !taken) return taken;
  sign_store(outer_.get());
  (void)follow_project(root, fd());  // otherwise each apply reports its error
  const ino_t inode = status_at(outer_.get()).st_ino;
  if (status_at(parent_.get(), name_).st_ino == inode) return {};
  const Fd now_in = open_subdirectory(outer_.get(), "..");
  const std::string name = find_subdirectory(now_in.get(), [&](const std::string& other) {
    return status_at(now_in.get(), other).st_ino == inode;
  });
  if (!move_back(now_in.get(), name, parent_.get(), name_) && is_inside())
    return os_error(errno, "give the old name back to", name);
  return {};
}

}  // namespace syncline::posix

std::string syncline::shared_store(const std::string& one, const std::string& other,
                                   const std::string& home) {
  // In the state directory, each folder has a name of its own.
  const posix::StorePaths a = posix::store_paths(one, home + "/work/one");
  const posix::StorePaths b = posix::store_paths(other, home + "/work/other");
  if (std::ranges::count(a.searched, b.chosen) > 0) return b.chosen;
  return std::ranges::count(b.searched, a.chosen) > 0 ? a.chosen : "";
}
