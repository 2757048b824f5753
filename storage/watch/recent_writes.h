#pragma once
#include <chrono>
#include <cstdint>
#include <string_view>
#include <unordered_map>

#include "storage/disk/write_tracker.h"

namespace syncline {

// The table behind a WriteTracker: one entry per file name that had an event lately. It is bounded;
// a forgotten file is `unknown`, which is always safe. Time is passed in. One thread at a time.
class RecentWrites {
 public:
  using TimePoint = std::chrono::steady_clock::time_point;
  using Key = std::uint64_t;
  // Hashes the inode of a directory and a name in it.
  static Key key(std::uint64_t directory, std::string_view name);

  void modified(Key file);
  void closed(Key file, TimePoint now);
  // The name was deleted or renamed away. `cookie` pairs the halves of a rename; 0 for a deletion.
  void left(Key file, std::uint32_t cookie);
  void moved_in(Key file, std::uint32_t cookie);
  // Forgets all files, and counts each of them as written just now.
  void events_lost();

  // See WriteTracker.
  WriteTracker::Activity activity(Key file, TimePoint now);
  void record_probe(Key file, std::uint64_t last_event, bool has_writer);

 private:
  struct Entry : WriteTracker::Activity {
    TimePoint closed_at{};
    unsigned quick_closes = 0;  // Closes in a row that each came soon after the one before.
  };
  Entry* find(Key file);
  Entry& find_or_add(Key file);

  std::unordered_map<Key, Entry> young_, old_;  // When young_ is full, it replaces old_.
  std::uint64_t events_ = 0;
  std::uint64_t lost_at_ = 0;  // The number of the last overflow event.
  Entry moving_;               // The file of the last rename, between its two halves.
  std::uint32_t moving_cookie_ = 0;
};

}  // namespace syncline
