#pragma once
#include <cstddef>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <unordered_set>
#include <utility>
#include <vector>

#include "storage/watch/look.h"

namespace syncline {

// The paths that this node is changing, or has just changed. The watcher reports these changes too,
// but the files need not be read again. One thread.
class OwnChanges {
 public:
  void begin(const std::string& path) { ++under_way_[path].applies; }
  // Returns the look that was put off meanwhile.
  std::optional<Look> end(const std::string& path);
  // Keeps `look` until end() and returns true, if its path is being changed.
  [[nodiscard]] bool puts_off(const Look& look);
  bool is_under_way(const std::string& path) const { return under_way_.contains(path); }
  bool any_under_way() const { return !under_way_.empty(); }
  // Returns the paths below `directory` that are being changed.
  std::vector<std::string> below(const std::string& directory) const;
  // Returns whether this node has changed `path` since the last call. It may forget a change.
  [[nodiscard]] bool take_recent(const std::string& path) { return recent_.erase(path) > 0; }

  // end_rename() returns true once for each begin_rename(): that event is of the node's own rename.
  void begin_rename(const std::string& from, const std::string& to) { renames_.emplace(from, to); }
  bool end_rename(const std::string& from, const std::string& to) {
    return renames_.erase({from, to}) > 0;
  }

 private:
  static constexpr std::size_t kRecentMax = 16384;  // a forgotten path costs one look
  struct UnderWay {
    unsigned applies = 0;
    std::optional<Look> look;
  };
  std::unordered_map<std::string, UnderWay> under_way_;
  std::unordered_set<std::string> recent_;
  std::set<std::pair<std::string, std::string>> renames_;
};

}  // namespace syncline
