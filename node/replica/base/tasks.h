#pragma once
#include <algorithm>
#include <map>
#include <string>
#include <vector>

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

 private:
  std::size_t& total_;
  std::size_t amount_ = 0;
};

// What the tasks of all folders use together, and the bounds.
struct Budget {
  static constexpr std::size_t kMaxTasks = 4096;
  static constexpr std::size_t kMaxPayloadBytes = 64 << 20;
  static constexpr std::size_t kMaxWritingBytes = 16 << 20;  // see Replica::is_full()
  // Takes its place on a server with barriers: a session's apply queues behind these bytes.
  static constexpr std::size_t kMaxPromptWritingBytes = 1 << 20;

  std::size_t tasks = 0;
  std::size_t payload_bytes = 0;  // contents and deltas in memory
  std::size_t writing_bytes = 0;  // contents that apply jobs are writing

  // The last quarter of the tasks is kept for fresh versions.
  bool has_capacity_for_backlog() const {
    return tasks < kMaxTasks * 3 / 4 && payload_bytes <= kMaxPayloadBytes;
  }
};

// A share of a TransferQueue's bytes in flight.
struct TransferGrant {
  std::size_t* account = nullptr;  // null: the task needs no transfer
  std::size_t bytes = 0;
  Priority priority = Priority::bulk;
};

// Brings one path to one version.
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
    if (grant.account) transfer_bytes.emplace(*grant.account, grant.bytes);
  }

  const Record target;
  Payload payload;
  const Priority staging_priority, transfer_priority;
  const std::uint64_t since_ms;
  Charge slot, payload_bytes, writing_bytes;
  std::optional<Charge> transfer_bytes;

  // What the index showed on disk when the task began. Reads may change that until the job starts.
  std::optional<Dot> began_on;

  // The search for the content.
  std::optional<std::vector<std::string>> local_copies;  // not tried yet; nullopt: not listed yet
  bool tried_move = false, tried_kept = false, tried_delta = false;
  std::shared_ptr<const Signature> signature;  // of the staged content

  // The apply job.
  bool applying = false;
  DiskState expected;           // what the job replaces
  bool keep_displaced = false;  // a conflict needs the replaced bytes
  bool to_history = false;      // the history does
  std::string moved_from;       // the path whose file the job moves here
  std::optional<unsigned> intent;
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
