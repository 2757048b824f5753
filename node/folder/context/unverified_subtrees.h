#pragma once
#include <set>
#include <string>
#include <string_view>

#include "protocol/record.h"

namespace syncline {

// The subtrees in which the watcher may have missed writes, and that a scan is about to check. A
// changed file there must be hashed even if only a chmod was reported. Otherwise the index would
// get its new ctime with the old hash, which would hide the write from the scan. Not thread-safe.
class UnverifiedSubtrees {
 public:
  // "" is the whole folder. If there are too many subtrees, the whole folder is added instead.
  void add(const std::string& subtree) {
    subtrees_.insert(subtrees_.size() < kSubtreesMax ? subtree : std::string());
  }
  void add_all(const UnverifiedSubtrees& others) {
    for (const std::string& subtree : others.subtrees_) add(subtree);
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
