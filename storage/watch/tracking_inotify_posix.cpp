#include "storage/watch/tracking_inotify.h"

#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/inotify.h>
#include <sys/stat.h>

#include <cerrno>
#include <climits>
#include <cstring>

#include "protocol/check.h"
#include "protocol/limits.h"

namespace syncline {
namespace {

constexpr std::size_t kBacklogBlocks = 64;  // 4 MiB, or about 100,000 events.
constexpr std::size_t kLongestEventBytes = sizeof(inotify_event) + NAME_MAX + 1;

}  // namespace

Status TrackingInotify::open() {
  scratch_.resize(limits::watch_read_bytes);
  backlog_ready_ = posix::Fd(::eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC));
  either_ready_ = posix::Fd(::epoll_create1(EPOLL_CLOEXEC));
  const auto include = [this](int source) {
    epoll_event readable{EPOLLIN, {}};
    return ::epoll_ctl(either_ready_.get(), EPOLL_CTL_ADD, source, &readable) == 0;
  };
  if (backlog_ready_.valid() && either_ready_.valid() && include(backlog_ready_.get()) &&
      include(kernel_->fd()))
    return {};
  return posix::os_error(errno, "watch", ".");
}

int TrackingInotify::add(int directory_fd, bool is_root) {
  const std::lock_guard lock(mutex_);  // No event may be read before its watch is in the maps.
  const int watch = kernel_->add(directory_fd, is_root);
  struct stat directory{};
  if (watch >= 0 && !inode_of_watch_.contains(watch) && ::fstat(directory_fd, &directory) == 0) {
    inode_of_watch_[watch] = directory.st_ino;
    watch_of_inode_[directory.st_ino] = watch;
  }
  return watch;
}

int TrackingInotify::read(std::span<char> into) {
  CHECK(into.size() >= limits::watch_read_bytes);
  const std::lock_guard lock(mutex_);
  // A `chown -R` soon fills the kernel's queue. After an overflow, its files are read again.
  if (backlog_.empty()) {
    const int got = read_kernel(into);
    if (got > 0 && static_cast<std::size_t>(got) + kLongestEventBytes > into.size()) catch_up();
    return got;
  }
  catch_up();
  const std::size_t size = backlog_.front().copy(into.data(), into.size());
  backlog_.pop_front();
  eventfd_t count = 0;
  if (backlog_.empty()) ::eventfd_read(backlog_ready_.get(), &count);
  return static_cast<int>(size);
}

int TrackingInotify::read_kernel(std::span<char> into) {
  const int got = kernel_->read(into);
  if (got <= 0) return got;
  const auto now = std::chrono::steady_clock::now();
  for (const char* at = into.data(); at < into.data() + got;) {
    inotify_event event;
    std::memcpy(&event, at, sizeof event);
    at += sizeof event;
    note(event, {at, ::strnlen(at, event.len)}, now);
    at += event.len;
  }
  return got;
}

void TrackingInotify::note(const inotify_event& event, std::string_view name,
                           RecentWrites::TimePoint now) {
  if (event.mask & IN_Q_OVERFLOW) return recent_.events_lost();
  const auto watched = inode_of_watch_.find(event.wd);
  if (watched == inode_of_watch_.end()) return;
  const std::uint64_t directory = watched->second;
  if (event.mask & IN_IGNORED) {
    // A new directory may have the inode's number, and a newer watch, by now.
    const auto newest = watch_of_inode_.find(directory);
    if (newest != watch_of_inode_.end() && newest->second == event.wd)
      watch_of_inode_.erase(newest);
    inode_of_watch_.erase(watched);
  }
  if (name.empty() || (event.mask & IN_ISDIR)) return;
  const auto file = RecentWrites::key(directory, name);
  if (event.mask & (IN_CREATE | IN_MODIFY)) recent_.modified(file);
  if (event.mask & IN_CLOSE_WRITE) recent_.closed(file, now);
  if (event.mask & (IN_DELETE | IN_MOVED_FROM)) recent_.left(file, event.cookie);
  if (event.mask & IN_MOVED_TO) recent_.moved_in(file, event.cookie);
}

// Moves the kernel's queue to the backlog. Returns false if the backlog is full first.
bool TrackingInotify::catch_up() {
  while (backlog_.size() < kBacklogBlocks) {
    const int got = read_kernel(scratch_);
    if (got <= 0) return got == -EAGAIN;
    const auto size = static_cast<std::size_t>(got);
    if (backlog_.empty()) ::eventfd_write(backlog_ready_.get(), 1);
    if (backlog_.empty() || backlog_.back().size() + size > scratch_.size())
      backlog_.emplace_back();
    backlog_.back().append(scratch_.data(), size);
    if (size + kLongestEventBytes <= scratch_.size()) return true;
  }
  return false;
}

std::optional<WriteTracker::Activity> TrackingInotify::activity(const Name& file) {
  const std::lock_guard lock(mutex_);
  if (!catch_up() || !watch_of_inode_.contains(file.directory)) return std::nullopt;
  return recent_.activity(RecentWrites::key(file.directory, file.name),
                          std::chrono::steady_clock::now());
}

void TrackingInotify::record_probe(const Name& file, std::uint64_t last_event, bool has_writer) {
  const std::lock_guard lock(mutex_);
  recent_.record_probe(RecentWrites::key(file.directory, file.name), last_event, has_writer);
}

}  // namespace syncline
