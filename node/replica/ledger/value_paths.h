#pragma once
#include <map>
#include <set>
#include <string>

#include "node/replica/base/entries.h"
#include "protocol/limits.h"

namespace syncline::core {

// The paths of the cluster's own folder that have a value, by directory. A farm that replaces its
// servers leaves many tombstones there, and the index cannot list a directory without them.
class ValuePaths {
 public:
  explicit ValuePaths(const Index& index) : index_(index) {}

  // Reads the index at the first call for a directory. Any member can write values, and each change
  // of the members reads them all. So those beyond limits::values_of_a_kind are left out.
  const std::set<std::string>& below(const std::string& directory) const {
    const auto [paths, is_new] = by_directory_.try_emplace(directory);
    if (!is_new) return paths->second;
    any_below(index_, kClusterFolder, directory,
              [&found = paths->second](const std::string& path, const PathEntry& entry) {
                if (live_kind(entry) == Kind::value) found.insert(path);
                return found.size() >= limits::values_of_a_kind;
              });
    return paths->second;
  }

  // Call for every entry of the cluster's folder that is stored.
  void on_stored(const std::string& path, const PathEntry& entry) {
    for (auto& [directory, paths] : by_directory_) {
      if (!is_at_or_below(path, directory)) continue;
      if (live_kind(entry) == Kind::value) {
        if (paths.size() < limits::values_of_a_kind) paths.insert(path);
      } else {
        paths.erase(path);
      }
    }
  }

 private:
  const Index& index_;
  mutable std::map<std::string, std::set<std::string>> by_directory_;
};

}  // namespace syncline::core
