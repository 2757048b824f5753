#include "node/folder/missed_changes.h"

#include <spdlog/spdlog.h>

#include "protocol/attributes.h"
#include "protocol/text/plural.h"

namespace syncline {

void MissedChanges::exclude(const std::string& subtree) {
  if (scan_) scan_->excluded.add(subtree);
}

void MissedChanges::on_read(const ReadOrder& order, const Observation& seen) {
  // The kernel's timestamps lag by a tick, so a write during the scan can look slightly older.
  constexpr std::int64_t kTickNs = 20'000'000;
  const bool is_only_of_scan =
      order.request.scan_generation != 0 && !order.is_reported && !order.request.force;
  if (!scan_ || !is_only_of_scan || scan_->excluded.covers(seen.path)) return;
  const bool was_written = seen.state == Observation::State::present &&
                           seen.disk.content.kind == Kind::file &&
                           !same_data(order.known.content, seen.disk.content) &&
                           seen.disk.fingerprint.ctime_ns < scan_->began_ns - kTickNs;
  const bool was_deleted = seen.state == Observation::State::absent && order.request.missing &&
                           order.known.content.kind == Kind::file && !seen.removed_ms;
  if ((was_written || was_deleted) && scan_->count++ == 0) scan_->first_path = seen.path;
}

void MissedChanges::end_scan(const FolderOptions& options) {
  const auto scan = std::exchange(scan_, std::nullopt);
  if (!scan || scan->count == 0) return;
  total_ += scan->count;
  spdlog::warn("{}: the periodic scan found {} that the watcher had missed, such as {}",
               options.path, counted(scan->count, "change"), options.shown(scan->first_path));
}

}  // namespace syncline
