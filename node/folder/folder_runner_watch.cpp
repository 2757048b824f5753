// What the watcher of a folder says: taken up here, and made into looks.
#include <spdlog/spdlog.h>

#include <cstdlib>
#include <utility>

#include "node/folder/folder_runner.h"

namespace syncline {

namespace {
constexpr std::size_t kKnownBelow = 512;  // looked at one by one; more are a scan
constexpr std::size_t kDrainBudget = 512;
constexpr std::size_t kBurst = 64;  // events, each forgotten after
constexpr std::chrono::microseconds kForgotten{100};
constexpr std::chrono::milliseconds kRest{2};  // in a burst
constexpr std::chrono::seconds kOverdue{1};
constexpr std::int64_t kAtRestNs = 10'000'000'000;  // who writes on has paused for less
}  // namespace

void FolderRunner::watch(FileSystem& fs) {
  auto watcher = open_watcher(options_.path);
  watch_begins_ = watcher.has_value();
  if (!watcher) return void(watch_error_ = watcher.error().message);
  watcher_ = std::move(*watcher);
  fs.track_writes(watcher_->write_tracker());
  loop_.watch(watcher_->fd(), [this] { take_events(); });
  rests_ = false;
}

// To be woken costs as much as to take up dozens of events. Where they come by the dozen in a
// millisecond, they are taken up once in one.
void FolderRunner::take_events() {
  if (!watcher_) return;
  const auto forgotten = (Clock::now() - burst_at_) / kForgotten;
  burst_ -= std::min(burst_, static_cast<std::size_t>(forgotten));
  burst_at_ += forgotten * kForgotten;
  drain_watcher();
  const bool much = burst_ >= kBurst;
  burst_ = std::min(burst_, 2 * kBurst);
  if (much != rests_) loop_.heed(watcher_->fd(), !much);
  rests_ = much;
  if (much) rest_.set(Clock::now() + kRest);
}

void FolderRunner::drain_watcher() {
  if (!watcher_) return;
  const bool more = watcher_->drain([this](WatchEvent&& e) { event(std::move(e)); }, kDrainBudget);
  if (more) {
    loop_.post([alive = std::weak_ptr(self_)] {
      if (const auto self = alive.lock(); self && *self) (*self)->drain_watcher();
    });
  }
  pump();
}

std::string FolderRunner::watch_problem() const {
  if (watcher_) return watcher_->health().problem;
  return open() ? "changes are found by scans only: " + watch_error_ : "";
}

std::string FolderRunner::blind() const {
  return watcher_ && watcher_->health().unwatched == 0 ? "" : watch_problem();
}

bool FolderRunner::may_be_half_written(FileSystem& fs, const Look& look, const DiskState& known,
                                       const Observation& seen) {
  if (!seen.unguarded || look.written || look.whole || seen.state != Observation::State::present)
    return false;
  if (known.present() && known.content.hash == seen.disk.content.hash)
    return false;  // a new mode or time
  const std::int64_t changed_ns = seen.disk.print.ctime_ns;
  return changed_ns <= 0 || std::abs(fs.now_ns() - changed_ns) < kAtRestNs;
}

void FolderRunner::do_without_leases() {
  if (!std::exchange(has_leases_, false)) return;
  intake_.set_lease_known(false);
  spdlog::warn(
      "{}: this node may not ask who is writing a file (CAP_LEASE): one is taken up when it is "
      "closed, or has not changed for {} s",
      options_.path, kAtRestNs / 1'000'000'000);
}

bool FolderRunner::overdue() {
  if (intake_.hurry(Clock::now())) {
    alarm_.set(Clock::now());
    return true;
  }
  const auto due = intake_.next_deadline();
  return due && *due + kOverdue < Clock::now();
}

void FolderRunner::event(WatchEvent e) {
  ++burst_;
  if (e.kind == WatchEvent::Kind::root_lost) return stop(e.reason);
  if (e.kind == WatchEvent::Kind::rescan && e.path.empty() && std::exchange(watch_begins_, false))
    return request_scan("", "");
  if (e.kind == WatchEvent::Kind::moved && e.subtree && own_changes_.end_rename(e.from, e.path))
    return;
  if (!is_noticed(e)) return;
  if (e.kind == WatchEvent::Kind::arrived && e.directory) recheck_below(e.path);
  intake_.on_event(e, Clock::now());
}

// A directory is watched from now on. What an apply or a scan put into the index before that may
// have gone unseen.
void FolderRunner::recheck_below(const std::string& directory) {
  const auto look_at = [this](const std::string& path) {
    intake_.on_event({WatchEvent::Kind::attributes, path, {}, false, false, {}}, Clock::now());
  };
  for (const std::string& path : own_changes_.below(directory)) look_at(path);
  const auto known = index_.below(options_.id, directory, "", kKnownBelow);
  for (const auto& [path, entry] : known)
    if (entry.disk && entry.disk->state.present()) look_at(path);
  if (known.size() == kKnownBelow) request_scan(directory, "");
}

// False: it is about ignored paths only. What comes out from among them is new, and what goes there
// is gone.
bool FolderRunner::is_noticed(WatchEvent& e) const {
  using Kind = WatchEvent::Kind;
  if (rules_->empty()) return true;
  const bool ignored = rules_->ignores(e.path, e.directory);
  const bool from_ignored = e.kind == Kind::moved && rules_->ignores(e.from, e.directory);
  if (e.kind == Kind::vanished && ignored)
    return index_.get(options_.id, e.path).has_value();  // it may have kept out a version of others
  if (e.kind != Kind::moved || ignored == from_ignored) return !ignored;
  if (ignored) {
    e.kind = Kind::vanished;
    e.path = e.from;
  } else {
    e.kind = e.directory ? Kind::rescan : Kind::arrived;
    e.reason = "moved from an ignored path";
  }
  e.from.clear();
  return true;
}

}  // namespace syncline
