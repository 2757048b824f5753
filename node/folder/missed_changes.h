#pragma once
#include "node/folder/context/folder_context.h"

namespace syncline {

// Counts the files that a periodic scan finds written or deleted although the watcher has reported
// nothing, as after a write through a hard link outside the folder. A change that the scan merely
// reaches before its event does not count. Loop thread.
class MissedChanges {
 public:
  // Starts to count. `disk_now_ns` is the time by the clock of the folder's disk.
  void begin_scan(std::int64_t disk_now_ns) { scan_ = Scan{disk_now_ns}; }
  // Leaves out a subtree that is scanned for another reason, such as a rename. "" is the folder.
  void exclude(const std::string& subtree);
  void on_read(const ReadOrder& order, const Observation& seen);
  // Logs one line if the scan has found something. Does nothing without begin_scan().
  void end_scan(const FolderOptions& options);

  // Returns the sum of all scans that have ended.
  std::uint64_t total() const { return total_; }

 private:
  struct Scan {
    std::int64_t began_ns = 0;
    UnverifiedSubtrees excluded{};
    std::uint64_t count = 0;
    std::string first_path{};
  };
  std::optional<Scan> scan_;
  std::uint64_t total_ = 0;
};

}  // namespace syncline
