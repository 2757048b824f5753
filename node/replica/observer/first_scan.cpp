#include "node/replica/observer/first_scan.h"

namespace syncline::core {

// Repetitions queue up with the scan's own looks, of which far fewer run at once.
constexpr std::size_t kMaxRepeatedLooks = 16'384;

void FirstScan::on_dropped(const Observation& seen) {
  if (!folder_.scanned && repeated_.size() < kMaxRepeatedLooks &&
      seen.state != Observation::State::unchanged &&
      seen.disk != disk_state(folder_.peek(seen.path)))
    repeated_.insert(seen.path);
}

void FirstScan::on_judged(const std::string& path) {
  if (repeated_.erase(path) > 0) save_if_complete();
}

// A repetition is lost if the folder stops, and no scan reports a path that is unchanged by then.
void FirstScan::on_scan_finished() {
  for (const std::string& path : repeated_) folder_.look_at(path);
  save_if_complete();
}

void FirstScan::save_if_complete() {
  if (folder_.scanned && repeated_.empty() && folder_.was_never_scanned())
    folder_.env.save(FolderScope::scanned_key(folder_.id), "1");
}

}  // namespace syncline::core
