#pragma once
#include <map>

#include "protocol/control/usage.h"
#include "protocol/record.h"

namespace syncline {

// Adds up the space of old versions by directory, as `du` does, and keeps the largest sums. Its
// memory depends only on the limit and on the depth of a path.
class UsageTally {
 public:
  struct Sum {
    FolderId folder = 0;
    std::string path;
    bool is_directory = false;
    std::uint64_t bytes = 0, versions = 0;
  };

  explicit UsageTally(std::size_t limit) : limit_(limit) {}

  // Counts one version. Give the folders one after another, and the paths of each in preorder.
  void add(FolderId folder, const std::string& path, std::uint64_t bytes);
  // Ends the tally, and returns the largest sums first. A directory is left out if all its versions
  // are in one subdirectory.
  std::vector<Sum> finish();
  std::uint64_t sum_count() const { return sum_count_; }  // after finish(); returned or not

 private:
  // The sum of a path at or above `path_`, to which versions may still be added.
  struct Open {
    std::size_t length = 0;  // of its path, which is the beginning of `path_`
    std::uint64_t bytes = 0, versions = 0;
    std::uint64_t most_in_subdirectory = 0;  // versions
    bool is_directory = false;
  };
  void close_deepest();

  const std::size_t limit_;
  FolderId folder_ = 0;
  std::string path_;  // of the latest version
  std::vector<Open> open_;
  std::multimap<std::uint64_t, Sum, std::greater<>> largest_;  // by bytes
  std::uint64_t sum_count_ = 0;
};

}  // namespace syncline
