#pragma once
#include <functional>
#include <vector>

#include "node/replica/base/change_queue.h"
#include "protocol/priority.h"
#include "storage/folder/folder.h"
#include "storage/watch/read_request.h"

namespace syncline::core {

// Who wants a path to be read, the most urgent first.
enum class ReadCause : std::uint8_t {
  visitor,  // a request or a command waits for the result
  watcher,
  retry,    // the index may be wrong, for example because an apply has failed
  backlog,  // like `retry`, for one of many old versions
  scan,
};

// Why a read is not due yet, where further events may postpone it again.
enum class Delay : std::uint8_t {
  none,
  debounce,  // until the path's events have ended
  backoff,   // a large file keeps growing; see ReadBackoff
};

// The next read of one path: everything that has been asked of it since its last read began.
struct PendingRead {
  // Gets the result after the index has taken it. The state is `busy` if the index has not.
  using Callback = std::function<void(const Observation&)>;

  ReadRequest request{};
  ReadCause cause = ReadCause::retry;
  std::uint64_t due_ms = 0;  // 0: now
  Delay delay = Delay::none;
  std::vector<Callback> callbacks{};

  // The PathTable sets the rest.
  ChangeTicket ticket = 0;
  std::uint64_t since_ms = 0;   // of the first request, or of the first read that found a writer
  unsigned busy_reads = 0;      // reads in a row that found a writer
  bool is_of_scan = false;      // a scan has not ended before this read has
  bool is_expedited = false;    // a flush waits, so nothing may postpone it
  bool is_paced = false;        // see PushWindow
  bool claims_subtree = false;  // an earlier read found that the directory is gone or replaced
  Priority priority = Priority::ordinary;
  std::string flow{};  // see PathTable::enqueue(); empty if it belongs to none
};

// Adds a later request for the same path. That can only ask for more, and make the read more
// urgent; only a Delay can postpone it.
void merge(PendingRead& read, PendingRead&& later);

// The one place that decides how urgent a read is. `is_in_burst`: many similar reads wait already.
Priority priority_of(const PendingRead& read, bool is_in_burst);

}  // namespace syncline::core
