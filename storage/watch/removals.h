#pragma once
#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/limits.h"
#include "storage/watch/watcher.h"

namespace syncline {

// The paths that the watcher has recently reported as deleted or moved away, and when. Publishing
// the deletion of a large cache takes seconds, and must not beat what another server writes in that
// time. Times are milliseconds since 1970. Thread-safe.
class Removals {
 public:
  // Beyond `paths_max` paths, it goes on as if the watcher had lost their events.
  explicit Removals(std::size_t paths_max = limits::debounce_queue_paths) : paths_max_(paths_max) {}

  void on_event(const WatchEvent& event, std::uint64_t now_ms);
  // Returns the time by which a path that is absent now had gone, or nullopt if no event tells.
  std::optional<std::uint64_t> time_of(std::string_view path) const;
  // True if time_of() would answer with the time of another event than the path's own: the move of
  // a directory above it, or a loss of events. That time is too early if the path's own event has
  // not been read yet.
  bool is_time_inferred(std::string_view path) const;
  // True if the watcher has reported the removal of the path, or of a directory with the path in
  // it.
  bool contains(std::string_view path) const;
  // True if the path is at or below one from add_earlier().
  bool was_removed_earlier(std::string_view path) const;
  // Returns the removed paths, without those in a removed directory.
  std::vector<std::string> outermost() const;
  // Takes a path from outermost() of the watcher before a restart or a pause. It dates nothing.
  void add_earlier(std::string path, std::uint64_t now_ms);
  // Forgets the events up to that time. Each call visits at most kVisitedAtOnce paths, and returns
  // true if it has to be called again.
  bool forget_until(std::uint64_t ms);
  // Forgets all events at once. Later calls free their memory.
  void forget_all();

  static constexpr std::size_t kVisitedAtOnce = 4096;

 private:
  using Times = std::map<std::string, std::uint64_t, std::less<>>;
  static std::optional<std::uint64_t> at_or_above(const Times& times, std::string_view path);
  std::optional<std::uint64_t> inferred_time(std::string_view path) const;
  std::array<Times*, 5> tables() {
    return {&paths_, &returns_, &subtrees_, &lost_events_, &earlier_};
  }
  void discard_tables();
  void free_discarded(std::size_t count);

  const std::size_t paths_max_;
  mutable std::mutex mutex_;
  Times paths_;
  Times returns_;                 // paths that were in paths_ and have come back
  Times subtrees_;                // directories that were moved away with their contents
  Times lost_events_;             // directories below which events were lost; "" is the folder
  Times earlier_;                 // see add_earlier(); each stands for its subtree
  std::vector<Times> discarded_;  // none is empty
  // Where forget_until() goes on: a position in tables(), and a path.
  std::size_t next_table_ = 0;
  std::string next_path_;
};

}  // namespace syncline
