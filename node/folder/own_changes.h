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

// The paths that this node itself is changing, or has just changed: the watcher reports those, too,
// and most of them need not be read again. One thread.
class OwnChanges {
 public:
  void begin(const std::string& path) { ++under_way_[path].applies; }
  // Returns the look that was put off meanwhile.
  std::optional<Look> end(const std::string& path);
  // True: this look is kept until end(), for nobody knows yet what should be there.
  [[nodiscard]] bool puts_off(const Look& look);
  // Paths below `directory` that are being changed.
  std::vector<std::string> below(const std::string& directory) const;
  // The path was changed by this node since this was asked last (or is forgotten: some are
  // remembered).
  [[nodiscard]] bool take_recent(const std::string& path) { return recent_.erase(path) > 0; }

  // This node renames a directory, and looks at all that is in it afterwards: what the watcher says
  // of that is no news, once.
  void begin_rename(const std::string& from, const std::string& to) { renames_.emplace(from, to); }
  bool end_rename(const std::string& from, const std::string& to) {
    return renames_.erase({from, to}) > 0;
  }

 private:
  static constexpr std::size_t kRecentMax = 16384;  // one forgotten is read once more
  struct UnderWay {
    unsigned applies = 0;
    std::optional<Look> look;
  };
  std::unordered_map<std::string, UnderWay> under_way_;
  std::unordered_set<std::string> recent_;
  std::set<std::pair<std::string, std::string>> renames_;
};

}  // namespace syncline
