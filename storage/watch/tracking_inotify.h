#pragma once
#include <deque>
#include <memory>
#include <mutex>
#include <unordered_map>
#include <vector>

#include "storage/disk/file_posix.h"
#include "storage/watch/recent_writes.h"
#include "storage/watch/watcher_inotify.h"

struct inotify_event;

namespace syncline {

// Passes inotify's events on to the watcher, and notes in RecentWrites what they say about writers.
// A worker that asks about a file needs the newest events, so it reads the kernel's queue itself
// and leaves the events in a backlog for the watcher. Linux only. Thread-safe.
class TrackingInotify final : public InotifyCalls, public WriteTracker {
 public:
  explicit TrackingInotify(std::unique_ptr<InotifyCalls> kernel) : kernel_(std::move(kernel)) {}
  // Call once, before anything else. Error::io if the process is out of file descriptors.
  Status open();

  int fd() const override { return either_ready_.get(); }
  int add(int directory_fd, bool is_root) override;
  void remove(int watch) override { kernel_->remove(watch); }
  // `into` holds at least limits::watch_read_bytes.
  int read(std::span<char> into) override;

  std::optional<Activity> activity(const Name& file) override;
  void record_probe(const Name& file, std::uint64_t last_event, bool has_writer) override;

 private:
  // These need mutex_.
  int read_kernel(std::span<char> into);
  bool catch_up();
  void note(const inotify_event& event, std::string_view name, RecentWrites::TimePoint now);

  const std::unique_ptr<InotifyCalls> kernel_;
  posix::Fd backlog_ready_;  // An eventfd, readable while backlog_ has events.
  posix::Fd either_ready_;   // An epoll set of backlog_ready_ and the kernel's queue.
  std::mutex mutex_;
  std::vector<char> scratch_;
  std::deque<std::string> backlog_;  // Blocks of whole events, each the size of at most one read.
  std::unordered_map<int, std::uint64_t> inode_of_watch_;
  std::unordered_map<std::uint64_t, int> watch_of_inode_;
  RecentWrites recent_;
};

}  // namespace syncline
