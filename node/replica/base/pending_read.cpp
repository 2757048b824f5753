#include "node/replica/base/pending_read.h"

#include <iterator>

namespace syncline::core {

static void merge_request(ReadRequest& request, ReadRequest&& later, ReadCause cause) {
  request.force |= later.force;
  request.modified |= later.modified;
  request.closed |= later.closed;
  request.whole |= later.whole;
  // A scan cannot tell a chmod from a write, so its request leaves this flag alone. The ReadRunner
  // clears the flag if the watcher may have missed a write.
  if (cause != ReadCause::scan) request.only_attributes &= later.only_attributes;
  request.scan_generation = std::max(request.scan_generation, later.scan_generation);
  request.missing = later.missing && (request.missing || cause == ReadCause::watcher);
  if (later.file || later.directory) {
    request.file = later.file;
    request.directory = later.directory;
  }
  if (later.file_bytes) request.file_bytes = later.file_bytes;
  if (request.missing || !later.moved_from.empty())
    request.moved_from = std::move(later.moved_from);
}

static void merge_due_time(PendingRead& read, const PendingRead& later) {
  const bool is_retry = later.cause == ReadCause::retry || later.cause == ReadCause::backlog;
  if (later.delay == Delay::none) {
    if (read.delay == Delay::backoff && is_retry) return;
    read.due_ms = std::min(read.due_ms, later.due_ms);
    read.delay = Delay::none;
    return;
  }
  const bool is_awaited = read.is_expedited || read.is_of_scan || !read.callbacks.empty();
  if (is_awaited || (later.delay == Delay::debounce && read.delay != Delay::debounce)) return;
  read.due_ms = later.due_ms;
  read.delay = later.delay;
}

void merge(PendingRead& read, PendingRead&& later) {
  merge_due_time(read, later);
  read.renewed_ms = std::max({read.renewed_ms, later.renewed_ms, later.due_ms});
  if (later.request.closed || later.request.whole || later.request.missing) read.busy_reads = 0;
  merge_request(read.request, std::move(later.request), later.cause);
  read.cause = std::min(read.cause, later.cause);
  read.reported.merge(later.reported);
  read.is_merged = true;
  read.is_of_directory_attributes |= later.is_of_directory_attributes;
  read.is_of_scan |= later.is_of_scan;
  read.is_expedited |= later.is_expedited;
  std::ranges::move(later.callbacks, std::back_inserter(read.callbacks));
}

Priority priority_of(const PendingRead& read, bool is_crowded) {
  const ReadRequest& request = read.request;
  if (read.cause == ReadCause::visitor) return Priority::awaited;
  if (read.cause == ReadCause::scan || request.only_attributes) return Priority::background;
  // After `chmod -R` on all servers, the peers' versions cannot be applied because the files have
  // changed, and thousands of large files are read again. Nobody has written to them, so they must
  // not delay uploads.
  if (read.cause == ReadCause::retry && is_large(request)) return Priority::background;
  if (read.cause == ReadCause::backlog || read.is_paced || is_crowded) return Priority::bulk;
  return Priority::ordinary;
}

}  // namespace syncline::core
