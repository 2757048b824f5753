#pragma once
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace syncline::core {

// Deeper directories count as parts of their ancestor at this depth. That bounds the work for a
// path, and the crowding that a file causes for its own neighbours.
inline constexpr std::size_t kMaxBranchDepth = 6;

// Returns the *branches* of the tree that hold a file, from the top down, as prefixes of its path:
// "", "2027/" and "2027/01/" for "2027/01/cat.jpg".
std::vector<std::string_view> branches_of(std::string_view path);

// Counts the bytes of some transfers, in total and for each directory. Its memory is proportional
// to the number of Shares. Not thread-safe.
class DirectoryLoad {
 public:
  // Counts the bytes of one file for as long as it lives. `load` and `path` must outlive it.
  class Share {
   public:
    Share(DirectoryLoad& load, std::string_view path, std::size_t bytes);
    Share(const Share&) = delete;
    Share& operator=(const Share&) = delete;
    ~Share();

    std::size_t bytes_in(const DirectoryLoad& load) const { return &load == &load_ ? bytes_ : 0; }

   private:
    DirectoryLoad& load_;
    const std::string_view path_;
    const std::size_t bytes_;
  };

  std::size_t bytes() const;
  // Returns the bytes of all files, each counted once for every branch that it shares with `path`,
  // and once more if it is in the same directory. The figure is highest inside an import, and the
  // lower the earlier a path branches off from the import.
  std::size_t crowding(std::string_view path) const;

 private:
  struct Branch {
    std::size_t all_bytes = 0;
    std::size_t own_bytes = 0;  // of the files that are in no branch below
  };

  std::map<std::string, Branch, std::less<>> branches_;  // only those with bytes
};

}  // namespace syncline::core
