#pragma once
#include "node/folder/change_detector.h"
#include "node/loop/loop_scheduler.h"
#include "storage/watch/mount_watch.h"

namespace syncline {

// The operating system's side of one folder: its directory, its watcher, timers and threads.
class SystemPlatform : public FolderPlatform {
 public:
  SystemPlatform(const FolderOptions& options, Loop& loop, Executor& executor);
  ~SystemPlatform() override { stop_watching(); }

  WorkScheduler& scheduler() { return scheduler_; }
  Result<std::shared_ptr<FileSystem>> open_disk() final;
  Result<Watcher*> start_watching(const FileSystem& disk, std::function<std::size_t()> drain) final;
  void stop_watching() final;

 private:
  void on_readable();

  const std::function<Result<std::shared_ptr<FileSystem>>()> open_directory_;
  Loop& loop_;
  LoopScheduler scheduler_;
  const WorkScheduler::Timer poll_timer_;
  std::unique_ptr<Watcher> watcher_;
  std::function<std::size_t()> drain_;
  // A leaky bucket that measures the rate of events, to detect bursts.
  std::size_t recent_events_ = 0;
  Clock::time_point leaked_at_{};
  bool polling_ = false;  // in a burst, a timer polls the watcher instead of its descriptor
};

// A ChangeDetector on the real system. All references must outlive it. Use it on the thread of
// `loop`.
class FolderRunner : private SystemPlatform, public ChangeDetector {
 public:
  FolderRunner(Options options, Loop& loop, Executor& executor, Index& index, Kv& kv,
               std::function<void(Event)> tell);

 private:
  void on_path_timer();

  const WorkScheduler::Timer path_timer_;
  MountWatch mounts_{options().path};
};

}  // namespace syncline
