#pragma once
#include <sys/stat.h>

#include <atomic>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>

#include "storage/disk/store_posix.h"

namespace syncline::posix {

// An open directory and a name in it: the arguments of the *at() system calls.
struct Place {
  std::shared_ptr<Fd> directory;
  std::string name;
  int fd() const { return directory->get(); }
  const char* c_name() const { return name.c_str(); }
};

// Returns the error for `path`, which is in a private directory of root's (see FileSystem).
std::unexpected<Error> private_directory_error(std::string_view path);

// Returns true for the paths of working files. The marker's paths are in the tree.
bool is_private_path(std::string_view path);

// Turns paths of a folder into descriptors. Never follows a symlink, and never enters another file
// system or a private directory of root's. Thread-safe.
//
// Directories of the tree are opened for each operation, because an application may rename them.
// The private directories (the store and its fixed subdirectories) stay open. Whoever can write
// there chooses what root renames and gives away, so their owner and mode are checked at every use.
// A private directory that fails the check is taken back, as after `chown -R` of the folder. Where
// that is impossible, the operation fails with Error::refused.
//
// After open_store(), a private directory that is missing is made again. A store inside the folder
// is Error::not_found under every other name.
class Resolver {
 public:
  // `walk` has led to `root`.
  Resolver(Fd root, PathEnd walk, bool use_openat2);

  int root() const { return root_->get(); }
  const PathEnd& walk() const { return walk_; }
  dev_t device() const { return device_; }

  // See FileSystem.
  Status open_store(const std::string& root_path, const std::string& in_home);
  std::string store_path() const;
  Status fix_store();
  // True if `inode` is that of a store inside the folder.
  bool is_inner_store(ino_t inode) const { return inode != 0 && inode == inner_store_; }

  // True if the entry `name` of `parent`, whose status is `entry`, is a private directory of root's
  // (see FileSystem). The caller must know that it is not one of the node's own directories.
  bool is_roots_private(int parent, const char* name, const struct stat& entry) const;
  bool refuses_private_directories() const;                    // see FileSystem
  void set_shared(bool is_shared) { is_shared_ = is_shared; }  // see set_shared_with_site()

  // Opens `path` with the flags of open(2). An error reads "cannot VERB 'PATH': ...".
  Result<Fd> open(std::string_view path, int flags, std::string_view verb);
  // Opens the directory that holds `path`.
  Result<Place> place(std::string_view path);
  // Opens the entry at `at`, unless something is mounted there. Sets errno after a failure.
  Fd open(const Place& at, int flags) { return Fd(open_beneath(at.fd(), at.name, flags)); }
  // See FileSystem::hold_directories().
  std::unique_ptr<FileSystem::Hold> hold_directories() const;

  // Returns true if `inode` is a private directory in use, under whatever name it has by now.
  bool is_private_directory(ino_t inode);

 private:
  struct PrivateDirectory {
    std::shared_ptr<Fd> fd;  // null while closed
    ino_t inode = 0;
  };
  Result<std::shared_ptr<Fd>> private_directory(std::string_view path);
  Result<std::shared_ptr<Fd>> open_private_directory(std::string_view path);
  // Returns the store, after making it again if it was removed.
  Result<std::shared_ptr<const Store>> store();
  // These four return a descriptor, or -1 and set errno.
  int open_checking_each_name(int base, std::string_view path, int flags);
  int open_beneath(int base, std::string_view path, int flags);
  int open_step_by_step(int base, std::string_view path, int flags) const;
  int unless_mounted(int fd, int base, std::string_view path);

  const std::shared_ptr<Fd> root_;
  const PathEnd walk_;
  const dev_t device_;
  const uid_t user_;
  const bool reads_private_files_;  // see Privileges
  std::atomic<bool> has_openat2_;
  std::atomic<bool> is_shared_ = false;
  std::string root_path_, store_in_home_;  // empty before open_store()
  std::atomic<ino_t> inner_store_ = 0;
  mutable std::mutex store_mutex_;
  std::shared_ptr<const Store> store_;
  std::mutex mutex_;  // protects private_directories_
  std::map<std::string, PrivateDirectory, std::less<>> private_directories_;  // by path
};

}  // namespace syncline::posix
