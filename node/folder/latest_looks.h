#pragma once
#include <cstdint>
#include <string>
#include <string_view>
#include <unordered_map>

#include "protocol/record.h"

namespace syncline {

// Looks that are under way, where not all of them keep to the order of their path: what one of
// those tells counts only if no other of its path has begun since. One thread.
class LatestLooks {
 public:
  std::uint64_t begin(const std::string& path) { return latest_[path] = ++count_; }
  // The look that begin() gave this number has ended. Whether it is still the latest.
  bool end(const std::string& path, std::uint64_t number) {
    const auto it = latest_.find(path);
    if (it == latest_.end() || it->second != number) return false;
    latest_.erase(it);
    return true;
  }
  bool contains(const std::string& path) const { return latest_.contains(path); }
  // One of a directory above `path`: it may tell that there was none.
  bool contains_above(std::string_view path) const {
    for (std::string_view above = parent_path(path); !above.empty(); above = parent_path(above)) {
      if (contains(std::string(above))) return true;
    }
    return false;
  }

 private:
  std::unordered_map<std::string, std::uint64_t> latest_;
  std::uint64_t count_ = 0;
};

}  // namespace syncline
