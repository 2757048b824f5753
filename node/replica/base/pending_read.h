#pragma once
#include <functional>
#include <vector>

#include "node/replica/base/change_queue.h"
#include "node/replica/base/report_time.h"
#include "protocol/priority.h"
#include "storage/folder/folder.h"
#include "storage/watch/read_request.h"

namespace syncline::core {

// Who wants a path to be read, the most urgent first.
enum class ReadCause : std::uint8_t {
  visitor,  // a request or a command waits for the result
  watcher,
  retry,    // the index may be wrong, for example because applying a version has failed
  backlog,  // like `retry`, but for one of many old versions to apply, as on a new server
  scan,
};

// Why a read is not due yet. With `debounce` or `backoff`, further events may postpone it again.
enum class Delay : std::uint8_t {
  none,
  debounce,  // waits until the watcher has reported nothing about the path for a while
  backoff,   // a large file keeps growing; see ReadBackoff
};

// The next read of one path, which examines it for local changes. All requests since the path's
// last read began are merged into one PendingRead.
struct PendingRead {
  // Is called once the result of the read is in the index. If the result could not be used, the
  // observation has the state `busy`.
  using Callback = std::function<void(const Observation&)>;

  ReadRequest request{};
  ReadCause cause = ReadCause::retry;
  std::uint64_t due_ms = 0;  // 0: now
  Delay delay = Delay::none;
  std::vector<Callback> callbacks{};

  // The following fields belong to the PathTable. Callers of mark() leave them alone.
  ChangeTicket ticket = 0;       // the sequence number of the first request
  std::uint64_t since_ms = 0;    // when it was first requested, or first found the file open
  std::uint64_t renewed_ms = 0;  // when the latest request that was merged into it was due
  unsigned busy_reads = 0;       // consecutive attempts that found the file open for writing
  bool is_of_scan = false;       // a scan has requested the read, and lasts until it is done
  bool is_expedited = false;     // PathTable::flush() waits for it, so nothing may postpone it
  bool is_paced = false;         // lowered to bulk priority because the peers cannot keep up
  bool is_merged = false;        // it stands for more than one request
  bool is_of_directory_attributes = false;  // a directory may have got other permissions
  bool claims_subtree = false;              // no job may run below the path during the read
  Priority priority = Priority::ordinary;
  std::string group{};  // the group of similar reads that it counts towards, or ""
  ReportTime reported{};
};

// True if the file is known to be too large to be sent with its version.
inline bool is_large(const ReadRequest& request) {
  return size_of_change(request.file_bytes.value_or(0)) == ChangeSize::large;
}

// Merges a later request for the same path into `read`. The read never becomes less thorough or
// less urgent by that, except that a request with a Delay can postpone it.
void merge(PendingRead& read, PendingRead&& later);

// The one place that decides how urgent a read is. `is_crowded`: many similar reads wait already.
Priority priority_of(const PendingRead& read, bool is_crowded);

}  // namespace syncline::core
