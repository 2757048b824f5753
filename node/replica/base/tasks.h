#pragma once
#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "node/replica/api/invariants.h"
#include "node/replica/base/directory_load.h"
#include "node/replica/base/entries.h"
#include "node/replica/base/internal_events.h"
#include "node/replica/base/priority_of.h"

namespace syncline::core {

// An amount that counts towards a total for as long as this object lives.
class Charge {
 public:
  explicit Charge(std::size_t& total, std::size_t amount = 0) : total_(total) { set(amount); }
  Charge(const Charge&) = delete;
  Charge& operator=(const Charge&) = delete;
  ~Charge() { set(0); }

  void set(std::size_t amount) {
    total_ = total_ - amount_ + amount;
    amount_ = amount;
  }
  std::size_t amount() const { return amount_; }

 private:
  std::size_t& total_;
  std::size_t amount_ = 0;
};

// The resources that the tasks (see Task) of all folders use together, and their limits.
struct Budget {
  static constexpr std::size_t kMaxTasks = 4096;
  static constexpr std::size_t kMaxPayloadBytes = 64 << 20;
  // Above this many `writing_bytes`, the node stops reading file contents from the network. The
  // limit is low, because the next upload or session file is queued behind these bytes.
  static constexpr std::size_t kMaxWritingBytes = 1 << 20;

  std::size_t tasks = 0;
  std::size_t payload_bytes = 0;  // contents and deltas in memory
  std::size_t writing_bytes = 0;  // contents that jobs are writing into the folders

  // True if versions that could not be applied on their arrival may get tasks. The last quarter of
  // the tasks is reserved for versions that have just arrived.
  bool has_capacity_for_backlog() const {
    return tasks < kMaxTasks * 3 / 4 && payload_bytes <= kMaxPayloadBytes;
  }

  // `held` is what the tasks and the Schedulers of all folders hold, counted anew.
  void check_invariants(InvariantReport& report, const Budget& held) const;
};

// The TransferQueue's permission to download a file. While the task lives, `bytes` are added to the
// queue's `account`.
struct TransferGrant {
  DirectoryLoad* account = nullptr;  // null: the task needs no transfer
  std::size_t bytes = 0;
  Priority priority = Priority::bulk;
};

// The work of bringing the version `target` to the disk: finding its content, and then running the
// *apply job*, which changes the path. A path has at most one task. Its Charges return its share of
// the Budget when it ends.
struct Task {
  Task(Budget& budget, Record version, Payload data, TransferGrant grant,
       std::uint64_t pending_since_ms)
      : target(std::move(version)),
        payload(std::move(data)),
        staging_priority(priority_of_size(payload.has_data() ? 0 : target.content.size)),
        transfer_priority(grant.priority),
        since_ms(pending_since_ms),
        slot(budget.tasks, 1),
        payload_bytes(budget.payload_bytes, payload.size()),
        writing_bytes(budget.writing_bytes) {
    if (grant.account) transfer_bytes.emplace(*grant.account, target.path, grant.bytes);
  }

  // True for the jobs that `chmod -R`, `rm -r` and `mv` make by the thousand.
  bool is_light() const {
    return !moved_from.empty() || target.content.kind == Kind::deleted ||
           same_bytes(expected.content, target.content);
  }

  const Record target;
  Payload payload;
  const Priority staging_priority, transfer_priority;
  const std::uint64_t since_ms;  // since when the path has had an unapplied version
  Charge slot, payload_bytes, writing_bytes;
  std::optional<DirectoryLoad::Share> transfer_bytes;

  // The version that the index had on disk when the task began. If a read changes that before the
  // apply job starts, the task is outdated.
  std::optional<Dot> began_on;

  // The state of the search for the content. `local_copies` are the paths with the same content
  // that have not been tried yet, or nullopt until they have been looked up.
  std::optional<std::vector<std::string>> local_copies;
  bool tried_move = false, tried_kept = false, tried_delta = false;
  // The block checksums of the new file, from which a later edit can be encoded as a delta.
  std::shared_ptr<const Signature> signature;

  // The state of the apply job.
  bool applying = false;
  DiskState expected;           // what the job replaces
  bool keep_displaced = false;  // a conflict needs the replaced bytes
  bool to_history = false;      // the history needs the replaced bytes
  std::string moved_from;       // the path whose file the job moves here
  // The access rules that the job removes with its directory. Like `moved_from`, each has a task
  // that waits for this job.
  std::vector<std::string> rules;
  // A directory above the path was not there, although the index has it on the disk.
  bool has_missed_parent = false;
  std::optional<unsigned> intent;  // the job's slot in the IntentLog, for recovery after a crash
};

// The tasks of one folder by path. Only the Applier changes them.
using Tasks = std::map<std::string, Task>;

template <class Predicate>
bool any_task_below(const Tasks& tasks, const std::string& directory, Predicate holds) {
  return std::any_of(tasks.lower_bound(directory + '/'),
                     tasks.lower_bound(directory + char{'/' + 1}),
                     [&](const auto& task) { return holds(task.second); });
}

}  // namespace syncline::core
