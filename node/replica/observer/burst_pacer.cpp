#include "node/replica/observer/burst_pacer.h"

#include "protocol/rule.h"

namespace syncline::core {

// A new upload is queued behind all versions that a peer has yet to receive. So background reads
// pause while more versions than this are unacknowledged. The limit for scans is higher, because a
// scan may find files that users need.
constexpr std::uint64_t kMaxLagForAttributes = 128, kMaxLagForScans = 1024;
// Even while a peer lags, some background reads start at this interval, so that a slow peer cannot
// stop them altogether.
constexpr std::uint64_t kBackgroundPauseMs = 25;
// A directory counts as new for this long, unless it gets a second version; see BurstAllowance.
constexpr std::uint64_t kNewDirectoryMs = 5'000;

void BurstPacer::begin_step() {
  retry_ms_ = kNever;
  background_due_ms_ = next_background_due_ms_;
}

// True if the read would add to a burst of file contents that the peers have not acknowledged yet
// (see PushWindow). Only small files count, because only their bytes are sent with the version. A
// known file that was renamed sends no bytes at all.
bool BurstPacer::is_paced(const ReadRequest& request) const {
  const bool is_written = request.closed || request.whole || request.file;
  return is_written && !request.only_attributes && !request.missing && !request.directory &&
         !is_large(request) && request.moved_from.empty() &&
         sender_.window().is_full_for(folder_.id, request.path);
}

bool BurstPacer::may_overtake(const ReadRequest& request) {
  const auto& directory = folder_.peek(parent_of(request.path)).live;
  const bool is_new =
      !directory || (directory->context.empty() &&
                     folder_.env.now.wall_ms < directory->hlc.ms() + kNewDirectoryMs);
  return allowance_.take(request.path, is_new, push_cost(request.file_bytes.value_or(0)),
                         sender_.window().round());
}

bool BurstPacer::must_wait_for_peers(Priority priority, const ReadRequest& request) const {
  if (priority == Priority::awaited || !folder_.scanned) return false;
  if (priority >= Priority::bulk && is_paced(request)) return true;
  // Publishing a large file sends only its version. The peers fetch the bytes at their own pace.
  if (priority == Priority::ordinary && is_large(request)) return false;
  if (sender_.window().is_full_for_all()) return true;
  return priority == Priority::background && folder_.now_ms() < background_due_ms_ &&
         sender_.unconfirmed_versions() >
             (request.only_attributes ? kMaxLagForAttributes : kMaxLagForScans);
}

BurstPacer::Verdict BurstPacer::decide(Priority priority, const PendingRead& read) {
  const ReadRequest& request = read.request;
  if (priority == Priority::bulk) allowance_.on_burst_waits(request.path);
  if (!folder_.table.has_capacity(priority, read))
    return priority >= Priority::bulk || !is_large(request) ? Verdict::wait : Verdict::skip;
  // Files arrive faster than a peer accepts them. They wait unread at a lower priority, so that
  // uploads to other directories can overtake them. This comes after the check for capacity, or an
  // upload would be charged to its allowance again at every attempt.
  if (RULE(burst_is_paced, priority == Priority::ordinary && is_paced(request)) &&
      !RULE(upload_overtakes_burst_beside_it, may_overtake(request)))
    return Verdict::join_burst;
  if (must_wait_for_peers(priority, request)) {
    retry_ms_ = folder_.now_ms() + kBackgroundPauseMs;
    return Verdict::wait;
  }
  if (priority == Priority::background)
    next_background_due_ms_ = folder_.now_ms() + kBackgroundPauseMs;
  return Verdict::start;
}

}  // namespace syncline::core
