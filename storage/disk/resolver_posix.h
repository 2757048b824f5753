#pragma once
#include <atomic>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>

#include "storage/disk/file_posix.h"

namespace syncline::posix {

// An open directory and a name in it: the arguments of the *at() system calls.
struct Place {
  std::shared_ptr<Fd> directory;
  std::string name;
  int fd() const { return directory->get(); }
  const char* c_name() const { return name.c_str(); }
};

// Returns true for ".syncline" at the folder's root and for every path below it.
bool is_private_path(std::string_view path);

// Turns paths of a folder into descriptors. Never follows a symlink and never enters another file
// system. Thread-safe.
//
// Directories of the tree are opened for each operation, because an application may rename them.
// The private directories (.syncline and its fixed subdirectories) stay open. Whoever can write
// there chooses what root renames and gives away, so their owner and mode are checked at every use.
// A private directory that fails the check is taken back, as after `chown -R` of the folder. Where
// that is impossible, the operation fails with Error::refused.
class Resolver {
 public:
  Resolver(Fd root, bool use_openat2);

  int root() const { return root_->get(); }
  dev_t device() const { return device_; }

  // Opens `path` with the flags of open(2). An error reads "cannot VERB 'PATH': ...".
  Result<Fd> open(std::string_view path, int flags, std::string_view verb);
  // Opens the directory that holds `path`.
  Result<Place> place(std::string_view path);
  // See FileSystem::hold_directories().
  std::unique_ptr<FileSystem::Hold> hold_directories() const;

  // Returns true if `inode` is a private directory in use, under whatever name it has by now.
  bool is_private_directory(ino_t inode);
  // Makes later operations look up the private directories by name again.
  void close_private_directories();

 private:
  struct PrivateDirectory {
    std::shared_ptr<Fd> fd;  // null while closed
    ino_t inode = 0;
  };
  Result<std::shared_ptr<Fd>> private_directory(std::string_view path);
  Status take_back(int directory, uid_t owner, std::string_view path) const;
  // These three return a descriptor, or -1 and set errno.
  int open_beneath(int base, std::string_view path, int flags);
  int open_step_by_step(int base, std::string_view path, int flags) const;
  int unless_mounted(int fd, int base, std::string_view path);

  const std::shared_ptr<Fd> root_;
  const dev_t device_;
  const uid_t user_;
  std::atomic<bool> has_openat2_;
  std::mutex mutex_;
  std::map<std::string, PrivateDirectory, std::less<>> private_directories_;  // by path
};

}  // namespace syncline::posix
