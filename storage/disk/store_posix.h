#pragma once
#include <sys/types.h>

#include <string>
#include <string_view>

#include "storage/disk/file_posix.h"
#include "storage/posix/trusted_path.h"

namespace syncline::posix {

// The open directory of one folder's working files. Files pass between it and the tree by rename(),
// so it is on the folder's mount. It lies in the first of these places that is:
//
// 1. the node's home;
// 2. `.syncline/` in the highest directory above the folder, which is the farthest from the site;
// 3. `.syncline/` in the folder itself.
//
// A store that exists in a later place moves to the first one, because it may lie inside the site,
// where deploys delete it. The places and their names come from the walk to the folder, so that the
// site cannot choose them. Immutable, so any thread may use it.
class Store {
 public:
  // Finds or makes the store of the folder `root`, to which `walk` has followed `root_path`.
  // `in_home` is the store's path for the first case. Fails with Error::refused if the site may
  // have cut the folder off from its store.
  static Result<Store> open(int root, const PathEnd& walk, const std::string& root_path,
                            const std::string& in_home);

  int fd() const { return directory_.get(); }
  ino_t inode() const { return inode_; }
  // Returns the absolute path, or "" if the store is inside the folder.
  const std::string& path() const { return path_; }
  bool is_inside() const { return path_.empty(); }
  bool is_removed() const;
  // Gives the directory its name and its rights back, if a program has changed them. Follows a
  // change of the quota project of the folder `root`.
  Status fix(int root) const;

 private:
  Store(Fd parent, std::string name, Fd outer, Fd directory, std::string path);

  Fd parent_;         // the folder, its ancestor or the home
  std::string name_;  // of `outer_` in `parent_`
  Fd outer_;          // holds the store, or is the store itself
  Fd directory_;
  std::string path_;
  ino_t inode_ = 0;
};

// Makes `directory` this user's, with mode 0700, as is needed after `chown -R`. Fails with
// Error::refused if other users can still write to it. `folder` is the open root of the folder.
Status take_back(int directory, int folder, std::string_view path);

}  // namespace syncline::posix
