#include "node/replica/applier/directory_times.h"

namespace syncline::core {

void DirectoryTimes::tick() {
  for (const std::string& path : dirty_.take_due(folder_.now_ms())) {
    const PathEntry entry = folder_.get(path);
    if (tasks_.contains(path) || renames_.covers(path)) {
      dirty_.set(path, folder_.now_ms() + kMinRetryMs);
    } else if (disk_kind(entry) != Kind::directory || !shows_version(entry)) {
      dirty_.erase(path);
    } else {
      const RestoreTimeJob job{path, entry.disk->state.content.mtime_ns};
      folder_.jobs.start<Result<Fingerprint>>(
          path, false, job, [this, path](const auto& print) { on_restored(path, print); });
    }
  }
}

void DirectoryTimes::on_restored(const std::string& path, const Result<Fingerprint>& print) {
  if (!print && renames_.covers(path)) return dirty_.set(path, folder_.now_ms() + kMinRetryMs);
  if (!dirty_.is_running(path)) {
    // After a disk error the time stays dirty, or it would pass for an application's change.
    const bool disk_error = !print && print.error().code == Error::Code::io;
    disk_error ? dirty_.set(path, folder_.now_ms() + kMaxRetryMs) : dirty_.erase(path);
  }
  PathEntry entry = folder_.get(path);
  if (disk_kind(entry) != Kind::directory) return;
  if (print) {
    entry.disk->state.print = *print;
    folder_.amend(path, entry);
  }
  folder_.look_at(path);  // looks were not believed while the time was dirty
}

}  // namespace syncline::core
