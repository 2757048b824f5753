#pragma once
#include <string>
#include <utility>
#include <vector>

#include "protocol/error.h"

namespace syncline {

// Creates the directory of a folder that is being set up. Unless keep() is called, the destructor
// removes the new directories again if they are empty, so that a refused command leaves nothing
// behind. Blocks on the disk, and follows no symlink that the site could have made.
class NewFolder {
 public:
  NewFolder() = default;
  NewFolder(NewFolder&& other) noexcept : made_(std::exchange(other.made_, {})) {}
  NewFolder& operator=(NewFolder&&) = delete;
  ~NewFolder();

  // Creates `path` and its missing parents with mode 0755. Does nothing if `path` exists. Fails
  // like check_writable_directory() of the nearest existing parent.
  Status create(const std::string& path);
  bool is_new() const { return !made_.empty(); }  // until keep()
  void keep() { made_.clear(); }

 private:
  std::vector<std::string> made_;  // outermost first
};

}  // namespace syncline
