#pragma once
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>

#include "storage/disk/file_posix.h"
#include "storage/watch/watcher.h"
#include "storage/watch/watcher_inotify.h"

namespace syncline {

// Holds the watches of staged directories until the watcher finds them in the folder. Linux only.
// Thread-safe.
class AheadWatches final : public WatchAhead {
 public:
  AheadWatches(posix::Fd root, std::shared_ptr<InotifyCalls> calls)
      : root_(std::move(root)), calls_(std::move(calls)) {}
  void watch(const std::string& directory, const std::string& path) override;
  // Stops expecting `watch`. Returns true if it was expected at `path`; none of its events has been
  // dropped then. Call it without a path when dropping an event of this watch.
  bool take(int watch, std::string_view path = {});
  void events_lost();  // Stops expecting all watches.

 private:
  static constexpr std::size_t kMost = 1024;

  const posix::Fd root_;
  const std::shared_ptr<InotifyCalls> calls_;
  std::mutex mutex_;
  std::map<int, std::string> expected_;  // paths by watch
};

}  // namespace syncline
