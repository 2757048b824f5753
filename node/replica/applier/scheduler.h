#pragma once
#include <map>
#include <set>

#include "node/replica/applier/applier.h"
#include "node/replica/applier/transfer_queue.h"

namespace syncline::core {

// How many tasks may run beyond Budget::kMaxTasks for paths that users' requests wait for.
inline constexpr std::size_t kMaxUrgentPaths = 256;

// Decides when a *pending* path of one folder, whose winning version is not on the disk yet, gets a
// task in the Applier. A path that cannot begin stays on the index's list of pending paths. It is
// scheduled again after a *read* (a check of the path for local changes), by Retries after a
// failure, by the Backlog, which walks over that list, or by the TransferQueue when its download
// may start.
//
// Example: a peer's a.jpg arrives with its bytes during the first scan. The disk may hold an edit
// that the node has not seen, so the path is read first, and the bytes are *parked* in memory. The
// read finds no change, and the task begins. If the limit of tasks were reached, the bytes would be
// dropped: the backlog would offer the path later, and its task would fetch them.
class Scheduler {
 public:
  Scheduler(FolderScope& folder, const Tasks& tasks, Budget& budget, TransferQueue& transfers,
            const StagingLocks& locks, Observer& observer, Applier& applier, const Peers& peers)
      : folder_(folder),
        tasks_(tasks),
        budget_(budget),
        transfers_(transfers),
        locks_(locks),
        observer_(observer),
        applier_(applier),
        peers_(peers) {}

  // Begins the path's task if the path is pending and may begin. Returns false if the backlog has
  // to offer the path again.
  bool schedule(const std::string& path, Payload payload = {});

  // Collects a message's versions until schedule_arrived(): the two paths of a renamed file must
  // both be known before either begins.
  void on(const std::string& path, VersionArrived arrival);
  void schedule_arrived();
  void on_changed(const std::string& path);
  void on(const std::string& path, const PathInspected& event);
  void on(const std::string& path, const TaskEnded& event);
  void on(const std::string& path, const RenameEnded& event);

  // These end the wait of all paths that were to be read before their task. The first begins them,
  // because the scan has ended. The second leaves them to the backlog, because the folder has
  // stopped.
  void begin_awaited();
  void defer_awaited();
  void tick();

  // Returns the size of the parked payloads. Costs O(parked paths).
  std::size_t parked_bytes() const;

 private:
  struct Parked {
    Parked(Budget& budget, Payload data)
        : payload(std::move(data)), bytes(budget.payload_bytes, payload.size()) {}
    Payload payload;
    Charge bytes;
  };

  void await_read(const std::string& path, Payload payload);
  void park(const std::string& path, Payload payload);
  Payload unpark(const std::string& path);
  void begin_inspected(const std::string& path);
  bool begin(const PathEntry& entry, Payload payload);
  // Returns PathReason::applying if the path has a task now or needs none, or else what it waits
  // for.
  PathReason try_to_begin(const PathEntry& entry, Payload payload);
  bool defers_deletion(const PathEntry& entry);
  bool awaits_directory(const std::string& path);
  bool yields_to_uploads(const PathEntry& entry) const;
  std::size_t task_limit(const std::string& path) const;
  bool has_capacity(const std::string& path, std::size_t bytes) const;
  std::optional<TransferGrant> admit_transfer(const PathEntry& entry, const Payload& payload);
  void try_again(const std::string& path);
  void follow_rules();

  FolderScope& folder_;
  const Tasks& tasks_;
  Budget& budget_;
  TransferQueue& transfers_;
  const StagingLocks& locks_;
  Observer& observer_;
  Applier& applier_;
  const Peers& peers_;
  bool awaits_logs_ = false;  // a path may be waiting for a parent directory's version to arrive
  std::vector<std::pair<std::string, VersionArrived>> arrived_;
  std::set<std::string> awaiting_read_;
  std::uint64_t recheck_ms_ = 0;  // when to retry the paths that this disk cannot represent
  // The received bytes of paths that wait for a read, a rename, a rule or an older task. They are
  // kept because their writer may be unreachable by the time the task begins.
  std::map<std::string, Parked> parked_;
};

}  // namespace syncline::core
