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

// The watches of directories that are going to appear in the folder, until the watcher finds those
// there. Linux only. Thread-safe.
class AheadWatches final : public WatchAhead {
 public:
  AheadWatches(posix::Fd root, std::shared_ptr<InotifyCalls> calls)
      : root_(std::move(root)), calls_(std::move(calls)) {}
  void watch(const std::string& directory, const std::string& path) override;
  // The directory with this watch is at `path` now, or something has happened in it that was not
  // taken up. True: it was expected there, and all that has happened in it since is still to be
  // read.
  bool take(int watch, std::string_view path = {});
  void events_lost();  // none is expected any more

 private:
  static constexpr std::size_t kMost = 1024;

  const posix::Fd root_;
  const std::shared_ptr<InotifyCalls> calls_;
  std::mutex mutex_;
  std::map<int, std::string> expected_;  // paths by watch
};

}  // namespace syncline
