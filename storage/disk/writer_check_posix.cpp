// Tells whether a program is writing a file, without getting in that program's way.
//
// A read lease gives the exact answer, but makes a non-blocking open() fail while it is held.
// Example: an FTP server creates a.jpg, closes it, and opens it again at once. A lease in between
// would fail the upload. So for a moment after each event the file is *hot*, and only the watcher's
// events answer: the last one was a close, or it was not. A file gets a lease once it has cooled.
#include "storage/disk/writer_check.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <thread>

#include "storage/disk/file_posix.h"

namespace syncline::posix {
namespace {

using SteadyClock = std::chrono::steady_clock;
constexpr std::chrono::milliseconds kEventPoll{1};

// Returns whether the file has a writer, mapped writers included. A lease needs the file's owner or
// CAP_LEASE, and a local file system; without them the result is nullopt.
std::optional<bool> probe_with_lease(int fd) {
  if (::fcntl(fd, F_SETLEASE, F_RDLCK) != 0)
    return errno == EAGAIN ? std::optional(true) : std::nullopt;
  ::fcntl(fd, F_SETLEASE, F_UNLCK);
  return false;
}

// Giving back a lease that we do not hold passes the same permission checks, then says EAGAIN.
bool may_lease(int fd) { return ::fcntl(fd, F_SETLEASE, F_UNLCK) == 0 || errno == EAGAIN; }

// The kernel reports a write() or a truncation only at its end. Both hold the inode's lock, which
// SEEK_DATA waits for on ext4, Btrfs and tmpfs, and a read waits for on XFS.
void wait_for_running_write(int fd) {
  constexpr off_t beyond_the_end = off_t{1} << 62;
  constexpr std::chrono::microseconds uncontended{50};
  const auto began = SteadyClock::now();
  char byte = 0;
  ::lseek(fd, beyond_the_end, SEEK_DATA);
  [[maybe_unused]] const ssize_t none = ::pread(fd, &byte, 1, beyond_the_end);
  // Our wake-up may have preempted the writer between its unlock and its event.
  if (SteadyClock::now() - began > uncontended) std::this_thread::sleep_for(kEventPoll);
}

Fingerprint fingerprint_without_ctime(int fd) {
  struct stat raw{};
  if (::fstat(fd, &raw) != 0) return {};
  raw.st_ctim = {};
  return to_file_stat(raw).fingerprint;
}

bool is_complete(const WriteTracker::Activity& seen) {
  return seen.state == WriteTracker::State::closed && !seen.had_writer;
}

bool is_hot(const WriteTracker::Activity& seen) { return SteadyClock::now() < seen.hot_until; }

}  // namespace

std::optional<WriterCheck::Activity> WriterCheck::activity() {
  if (!tracking_.tracker) return std::nullopt;
  if (!name_) name_ = tracking_.find_name();
  return tracking_.tracker->activity(*name_);
}

std::optional<bool> WriterCheck::guard(File::Purpose purpose) {
  if (purpose == File::Purpose::change) {
    if (!may_lease(fd_)) return std::nullopt;
    fingerprint_ = fingerprint_without_ctime(fd_);
  }
  const auto seen = activity();
  if (!seen) return probe_with_lease(fd_);
  last_write_ = seen->last_write;
  const bool suspected = seen->state == WriteTracker::State::unclosed || seen->had_writer;
  // A writer that has only opened the file has caused no event.
  if (purpose == File::Purpose::change && !suspected)
    return is_hot(*seen) ? std::optional(false) : probe_with_lease(fd_);
  return has_writer(*seen);
}

// A hot file either has its next event soon, which answers the question, or cools down.
std::optional<bool> WriterCheck::has_writer(Activity seen) {
  if (is_complete(seen)) return false;
  while (is_hot(seen)) {
    std::this_thread::sleep_for(kEventPoll);
    const auto next = activity();
    if (!next) return true;
    last_write_ = next->last_write;
    if (next->last_event != seen.last_event) return !is_complete(*next);
  }
  const auto writer = probe_with_lease(fd_);
  if (writer) tracking_.tracker->record_probe(*name_, seen.last_event, *writer);
  return writer;
}

bool WriterCheck::written_since_guard() {
  if (tracking_.tracker) wait_for_running_write(fd_);
  const auto seen = activity();
  return seen ? seen->last_write > last_write_ : probe_with_lease(fd_).value_or(false);
}

bool WriterCheck::guard_broken() {
  // An open() of a hot file may have resolved the name and not reached its lease check yet. If such
  // a writer has written nothing so far, RetiredFiles keeps what it writes later.
  const auto seen = activity();
  if (!(seen && is_hot(*seen)) && probe_with_lease(fd_).value_or(false)) return true;
  return fingerprint_without_ctime(fd_) != fingerprint_;
}

}  // namespace syncline::posix
