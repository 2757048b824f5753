#pragma once
#include "node/replica/observer/burst_pacer.h"
#include "node/replica/observer/debouncer.h"
#include "node/replica/observer/first_contact.h"
#include "node/replica/observer/observer.h"
#include "node/replica/observer/old_files.h"
#include "node/replica/observer/vanished_rules.h"

namespace syncline::core {

// Starts the *reads* (jobs that examine a path for local changes) that the PathTable has ready, as
// far as the workers and the peers keep up, and hands their results to the Observer.
//
// Example: a scan has queued 10,000 reads when PHP closes a.jpg. The Debouncer queues the path, and
// its read starts before the scan's next one. If the worker finds the file open again, the read
// waits for a back-off. If this node has just written a.jpg itself, the event is only an echo, and
// a stat proves that without reading the file.
class PathReader {
 public:
  PathReader(FolderScope& folder, Observer& observer, const Gossip& gossip)
      : debouncer(folder.env, folder.id, folder.table),
        old_files(folder, gossip.announcer.role),
        folder_(folder),
        observer_(observer),
        pacer_(folder, gossip.sender),
        first_contact_(folder, gossip) {}

  Debouncer debouncer;
  OldFiles old_files;

  void tick();
  // Call at the end of each step.
  void start_reads();
  // Claims those reads at the front of a burst that need no job, and returns their results, which
  // the caller must deliver at once. Deletions are applied faster than the watcher's reports of
  // them could be read, so those reads would fill the PathTable.
  std::vector<Observation> begin_known_deletions();
  // Starts a read that has waited for the jobs below its directory.
  void on_turn(const std::string& path);
  void on(const PathsChanged& event);
  void on(const Observed& event);
  // Ends a read without looking at its result.
  void discard(const Observation& seen);
  std::uint64_t next_tick_ms() const {
    if (observer_.first_scan.is_preparing()) return 0;
    return std::min(
        {pacer_.next_tick_ms(), folder_.table.next_tick_ms(), old_files.next_tick_ms()});
  }

 private:
  void start_reads(Priority priority);
  void promote(const std::string& path);
  bool awaits_access_rule(const PendingRead& read);
  bool is_known_deletion(const PendingRead& read) const;
  bool is_too_early(const Observation& seen) const;
  ReadOrder order_for(const std::string& path) const;
  bool is_stale_result(const PendingRead& read, const Observation& seen) const;
  void publish(const Observation& seen);

  FolderScope& folder_;
  Observer& observer_;
  BurstPacer pacer_;
  FirstContact first_contact_;
  VanishedRules vanished_rules_{folder_};
  // The paths that were read for a request, but could not be published yet; see FirstContact.
  std::set<std::string> postponed_;
  // The rules and directories that start_reads() is to promote.
  std::set<std::string> awaited_rules_;
  // The last directory above which no access rule had a read, during this call of start_reads().
  std::optional<std::string> free_directory_;
};

}  // namespace syncline::core
