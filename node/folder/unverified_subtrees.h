#pragma once
#include <set>
#include <string>
#include <string_view>

#include "protocol/record.h"

namespace syncline {

// The subtrees in which a scan is about to search for writes that the watcher has missed. A stat
// alone would hide such a write from that scan. One thread.
class UnverifiedSubtrees {
 public:
  // "" is the whole folder. Too many subtrees become that, too.
  void add(const std::string& subtree) {
    subtrees_.insert(subtrees_.size() < kSubtreesMax ? subtree : std::string());
  }
  void clear() { subtrees_.clear(); }

  bool covers(std::string_view path) const {
    while (!path.empty() && !subtrees_.contains(path)) path = parent_path(path);
    return subtrees_.contains(path);
  }

 private:
  static constexpr std::size_t kSubtreesMax = 1024;

  std::set<std::string, std::less<>> subtrees_;
};

}  // namespace syncline
