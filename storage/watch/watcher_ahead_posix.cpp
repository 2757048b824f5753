#include <fcntl.h>

#include "storage/watch/watcher_ahead.h"

namespace syncline {

void AheadWatches::watch(const std::string& directory, const std::string& path) {
  const posix::Fd fd(
      ::openat(root_.get(), directory.c_str(), O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
  if (!fd.valid()) return;
  const std::lock_guard lock(mutex_);
  if (expected_.size() >= kMost) return;
  if (const int watch = calls_->add(fd.get(), false); watch >= 0) expected_[watch] = path;
}

void AheadWatches::events_lost() {
  const std::lock_guard lock(mutex_);
  expected_.clear();
}

bool AheadWatches::take(int watch, std::string_view path) {
  const std::lock_guard lock(mutex_);
  const auto found = expected_.find(watch);
  if (found == expected_.end()) return false;
  const bool is_there = !path.empty() && found->second == path;
  expected_.erase(found);
  return is_there;
}

}  // namespace syncline
