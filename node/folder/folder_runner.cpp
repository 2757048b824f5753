#include "node/folder/folder_runner.h"

#include <algorithm>

#include "storage/disk/root_access.h"

namespace syncline {

namespace {
constexpr std::size_t kBurstEvents = 64;
constexpr std::chrono::microseconds kLeakPerEvent{100};
constexpr std::chrono::milliseconds kPollInBurst{2};
constexpr std::chrono::seconds kPathCheckPause{1};
}  // namespace

SystemPlatform::SystemPlatform(const FolderOptions& options, Loop& loop, Executor& executor)
    : open_directory_(options.open_directory),
      loop_(loop),
      scheduler_(loop, executor),
      poll_timer_(scheduler_.add_timer([this] { on_readable(); })) {}

Result<std::shared_ptr<FileSystem>> SystemPlatform::open_disk() { return open_directory_(); }

Result<Watcher*> SystemPlatform::start_watching(const FileSystem& disk,
                                                std::function<std::size_t()> drain) {
  auto watcher = open_watcher(path_to_open_root(disk));
  if (!watcher) return std::unexpected(watcher.error());
  watcher_ = std::move(*watcher);
  drain_ = std::move(drain);
  polling_ = false;
  loop_.watch(watcher_->fd(), [this] { on_readable(); });
  return watcher_.get();
}

void SystemPlatform::stop_watching() {
  if (watcher_) loop_.unwatch(watcher_->fd());
  watcher_.reset();
}

// Waking the loop costs as much as handling dozens of events. So during a burst of events, the
// watcher is polled by a timer instead.
void SystemPlatform::on_readable() {
  const auto leaked = (Clock::now() - leaked_at_) / kLeakPerEvent;
  recent_events_ -= std::min(recent_events_, static_cast<std::size_t>(leaked));
  leaked_at_ += leaked * kLeakPerEvent;
  recent_events_ = std::min(recent_events_ + drain_(), 2 * kBurstEvents);
  if (!watcher_) return;
  const bool in_burst = recent_events_ >= kBurstEvents;
  if (std::exchange(polling_, in_burst) != in_burst) loop_.set_watching(watcher_->fd(), !in_burst);
  if (in_burst) scheduler_.set_timer(poll_timer_, Clock::now() + kPollInBurst);
}

FolderRunner::FolderRunner(Options options, Loop& loop, Executor& executor, Index& index, Kv& kv,
                           std::function<void(Event)> tell)
    : SystemPlatform(options, loop, executor),
      ChangeDetector({std::move(options), scheduler(), index, kv, std::move(tell)}, *this),
      path_timer_(scheduler().add_timer([this] { on_path_timer(); })) {
  on_path_timer();
}

void FolderRunner::on_path_timer() {
  check_path();
  if (mounts_.has_new_mount() && stopped().empty()) scan({.path = ""});
  scheduler().set_timer(path_timer_, Clock::now() + kPathCheckPause);
}

}  // namespace syncline
