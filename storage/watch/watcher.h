#pragma once
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "protocol/error.h"

namespace syncline {

class WriteTracker;

// One event in a watched folder. Paths are relative to the root and '/'-separated; "" is the root.
// They are the paths at the time of the event. A later rename of a parent is a separate event.
struct WatchEvent {
  enum class Kind : std::uint8_t {
    created,   // A file, symlink or directory. No closed_write follows a hard link.
    arrived,   // Moved in from outside, or found in a new directory. A directory is watched only
               // from now on, so scan again everything known below it.
    modified,  // written or truncated; no closed_write follows a truncate() by name
    closed_write,  // a file that was open for writing was closed
    attributes,    // mode, times, owner
    vanished,      // deleted or moved out
    moved,         // renamed inside the folder: `from` -> `path`
    rescan,        // Events below `path` were missed: scan it. `reason` is for `status`.
    root_lost,  // The folder, or a mount at `path`, is gone: do not treat missing files as deleted.
                // `reason` is for `status`.
  };
  Kind kind = Kind::rescan;
  std::string path;
  std::string from;  // moved
  bool directory = false;
  bool subtree = false;  // A directory moved; the paths below it get no events of their own.
  std::string reason;
  bool file = false;  // Known to be a regular file.
  // Of `attributes` and `closed_write`: a write() would have had an event of its own.
  bool writes_reported = false;
  // The size of a regular file soon after the event. The watcher itself does not set it.
  std::optional<std::uint64_t> file_bytes{};
};

struct WatchHealth {
  std::uint64_t directories = 0;  // watched
  std::uint64_t unwatched = 0;    // Directories whose changes only scans can find.
  std::string problem;            // Why some changes cause no events; empty if all do.
  bool is_at_limit = false;       // That is the kernel's limit of watches.
};

// Watches a folder recursively, except for `.syncline`. Follows no symlink. A new directory is
// watched first and listed afterwards, so no change falls in between. Missed events (queue
// overflow, limits) always become a rescan event. The first rescan event for the root means that
// all directories are watched; start the first full scan after it. One thread.
class Watcher {
 public:
  using Sink = std::function<void(WatchEvent&&)>;
  virtual ~Watcher() = default;

  // Readable when there are events. Stays the same for the watcher's life.
  virtual int fd() const = 0;
  // Passes events to `sink` in order, for about `budget` events or directory entries. Never blocks.
  // Returns true if it must be called again before waiting on fd(). Call it once after opening.
  virtual bool drain(const Sink& sink, std::size_t budget) = 0;
  // Returns true if the last drain() has reported all events, and wants another call only to list
  // directories that are not new.
  virtual bool is_only_listing() const { return false; }
  // Makes the following calls of drain() report all that applications have finished by now. Needed
  // where the system reports late. Returns false if that has taken too long.
  virtual bool catch_up() { return true; }
  // Returns whether all watchable directories are watched and no work is left. If both this and
  // drain() return false, the process is out of descriptors: call drain() again within seconds.
  virtual bool settled() const = 0;
  virtual WatchHealth health() const = 0;
  // Asks drain() to list all directories again and to watch those that are not watched yet, after a
  // limit was raised for example. Call it before each periodic scan.
  virtual void refresh() = 0;
  // Like refresh(), but cheap as long as the unwatched directories still cannot be watched.
  virtual void retry_unwatched() {}
  // Returns the directories at and below which changes cause no events. Returns none if they are
  // unknown, or more than `most`.
  virtual std::vector<std::string> unwatched(std::size_t /*most*/) const { return {}; }
  // True if each write in a watched directory has an event. See WatchEvent::writes_reported.
  virtual bool reports_writes() const { return false; }
  // For FileSystem::track_writes(). Empty where other machines may write without events.
  virtual std::weak_ptr<WriteTracker> write_tracker() const { return {}; }
};

// `root` must be an existing directory; it is held open. Error::full: the system's limits allow not
// even one watch; Error::unsupported: this system cannot watch. Then the node must rely on scans.
Result<std::unique_ptr<Watcher>> open_watcher(const std::string& root);

}  // namespace syncline
