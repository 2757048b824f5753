#pragma once
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

namespace syncline {

// Remembers which files applications have written and closed in the last seconds. The watcher
// implements it from its events, so asking disturbs no application. Thread-safe.
class WriteTracker {
 public:
  struct Name {
    std::uint64_t directory = 0;  // The inode of the parent directory.
    std::string name;
  };
  enum class State : std::uint8_t {
    unknown,   // No recent event says anything about the file.
    unclosed,  // Created or modified, and not closed since. link() and truncate() end here too.
    closed,    // Closed after its last write.
  };
  // Events are numbered from 1 in the order of their arrival; 0 means none.
  struct Activity {
    State state = State::unknown;
    // A lease was refused. The next close may come from a second writer, so it proves nothing.
    bool had_writer = false;
    std::uint64_t last_event = 0;
    std::uint64_t last_write = 0;
    // Until then the application that closed the file is likely to open it again.
    std::chrono::steady_clock::time_point hot_until{};
  };

  virtual ~WriteTracker() = default;
  // Covers every event that the kernel has queued so far. Returns nullopt if the directory is not
  // watched, or if too many events are waiting.
  virtual std::optional<Activity> activity(const Name& file) = 0;
  // Records the answer of a lease, unless the file has had an event after `last_event`.
  virtual void record_probe(const Name& file, std::uint64_t last_event, bool has_writer) = 0;
};

}  // namespace syncline
