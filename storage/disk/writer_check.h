#pragma once
#include <functional>
#include <memory>
#include <optional>

#include "storage/disk/file_system.h"
#include "storage/disk/write_tracker.h"

namespace syncline::posix {

// Tells where to ask about one file. Empty for files in .syncline and in unwatched folders.
struct Tracking {
  std::shared_ptr<WriteTracker> tracker;
  std::function<WriteTracker::Name()> find_name;  // Costs a stat, so it is called only if needed.
};

// Finds out whether an application is writing one file. Implements File::guard() and its
// companions for Linux. One thread at a time.
//
// The only direct test is a read lease, which the kernel refuses while the file has a writer. But
// while a lease exists, an open() for writing with O_NONBLOCK fails with EAGAIN, and vsftpd and
// Samba open files that way. So:
//  - Events answer where they can. A file that was written and closed gets no lease.
//  - A file that we replace is probed after it has lost its name, when nobody can open it.
//  - Otherwise the lease is given back by the very next system call, and is never taken while the
//    file is hot. This is left for files that a scan or listing found, that were moved in, linked
//    or truncated by name, or that an earlier read found open.
class WriterCheck {
 public:
  // `fd` is open read-only and outlives this object.
  WriterCheck(int fd, Tracking tracking) : fd_(fd), tracking_(std::move(tracking)) {}

  std::optional<bool> guard(File::Purpose purpose);
  bool written_since_guard();
  bool guard_broken();

 private:
  using Activity = WriteTracker::Activity;

  std::optional<Activity> activity();
  std::optional<bool> has_writer(Activity seen);

  const int fd_;
  Tracking tracking_;
  std::optional<WriteTracker::Name> name_;
  std::uint64_t last_write_ = 0;  // Activity::last_write at the time of guard().
  Fingerprint fingerprint_;       // At the time of guard(Purpose::change).
};

}  // namespace syncline::posix
