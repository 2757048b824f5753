#pragma once
#include <map>
#include <optional>

#include "node/folder/folder_context.h"
#include "storage/watch/watcher.h"

namespace syncline {

// A path is dirty from the report of a write until the index shows the bytes that were read after
// it. A look alone is not enough: the replica may drop the look, or first make a delta. Meanwhile
// no look may trust the index, because the writer can keep the file's size and put its mtime back.
//
// touch(1) opens a file for writing, and closes it. That makes the path dirty, because a write
// through mmap() looks the same. But it counts as a write only if the bytes have changed.
//
// Looks are named by their numbers in RunningLooks. Loop thread; `context` must outlive this.
class DirtyPaths {
 public:
  explicit DirtyPaths(const FolderContext& context);

  // `last_look` has begun before the event, so only later looks can have read its write.
  void on_event(const WatchEvent& event, std::uint64_t last_look);
  // Takes the result of a look that began with the state `known`, and sets `seen.written`. Other
  // bytes with other timestamps count as a report, too: the watcher may have missed the write.
  void on_look(std::uint64_t look, const DiskState& known, Observation& seen);
  // Returns whether a look at `path` has to read the file. Forgets a write that the index shows.
  bool check(const std::string& path);

 private:
  struct Write {
    std::uint64_t after_look = 0;
    std::optional<DiskState> read{};  // by a later look
    bool may_be_touch = false;
  };
  void on_closed(const WatchEvent& event, std::uint64_t last_look);
  void mark_dirty(const std::string& path, Write write);
  void follow_rename(const std::string& from, const std::string& to, std::uint64_t last_look);
  bool is_in_index(const std::string& path, const Write& write) const;
  void sweep();

  const FolderContext& context_;
  const WorkScheduler::Timer sweep_timer_;
  bool sweep_planned_ = false;
  std::map<std::string, Write> writes_;  // at most limits::intake_paths
  // For each path that was written to and not closed since: the last look that began before.
  // At most limits::intake_paths.
  std::map<std::string, std::uint64_t> modified_;
};

}  // namespace syncline
