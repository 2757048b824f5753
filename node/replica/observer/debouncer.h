#pragma once
#include <deque>
#include <map>
#include <vector>

#include "node/replica/base/path_table.h"
#include "node/replica/observer/directory_moves.h"
#include "storage/watch/read_backoff.h"

namespace syncline::core {

// Turns the watcher's events into *reads* (jobs that examine a path for local changes), queues them
// in the PathTable, and decides how long each one waits. A path that was closed, renamed or deleted
// is due at once, unless it is a temporary file or a large file that keeps growing. A directory
// that has moved is scanned instead.
class Debouncer {
 public:
  Debouncer(Env& env, FolderId folder, PathTable& table)
      : env_(env), folder_(folder), table_(table) {}

  // Takes one batch of the watcher's events.
  void on(const std::vector<WatchEvent>& events);
  // Queues the reads that a scan has asked for.
  void on_scan_found(const std::vector<ReadRequest>& reads);
  // Call after each read has ended. `is_skipped` says that the file was open again, so that its
  // last change could not be published (the result of PathTable::end_read()).
  void on_read(const ReadRequest& request, const Observation& seen, bool is_skipped);
  // Orders the scans that have waited for running jobs.
  void order_scans();

  // Returns a file that has been appended to within the last seconds, and could not be replicated
  // for that reason: it was open again at every read, or it changed again before a peer could fetch
  // it. PathTable::flush() does not wait for such a file. Returns "" if there is none.
  std::string growing_file() const;

 private:
  struct Scan {
    std::string directory, moved_from;
    ChangeTicket ticket = 0;
  };

  void on(const WatchEvent& event);
  void read_protection_in(const std::string& directory);
  bool backs_off(const WatchEvent& event);
  void on_modified(const WatchEvent& event);
  bool leaves_deletion_to_scan(const WatchEvent& event);
  void on_entry(const WatchEvent& event);
  void on_moved(const WatchEvent& event);
  void on_subtree(const WatchEvent& event);
  void on_directory_moved(const std::string& from, const std::string& to);
  void scan_old_name(const std::string& directory);
  void forget_published_moves();
  bool is_known_on_disk(const std::string& path) const;
  void add_scan(const std::string& directory, const std::string& moved_from, ChangeSize size);
  bool may_have_moved_away(const std::string& path) const;
  void follow_writes(const std::string& from, const std::string& to);
  void recheck_below(const std::string& directory);
  void debounce(ReadRequest request);
  void mark(ReadRequest request, std::uint64_t delay_ms = 0);
  std::uint64_t unclosed_delay_ms() const;
  void note_growing(const std::string& path);

  Env& env_;
  const FolderId folder_;
  PathTable& table_;
  ReadBackoff backoff_;
  DirectoryMoves moves_;
  std::deque<Scan> scans_;  // scans that wait for running jobs below their directory
  std::map<std::string, std::uint64_t> growing_ms_;  // when each growing file last changed
  // Whether file leases (F_SETLEASE) work, which tell if a file is open for writing. Assumed until
  // a read finds otherwise.
  bool has_leases_ = true;
};

}  // namespace syncline::core
