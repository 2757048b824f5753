#include "node/daemon/monitoring/activity.h"

#include "node/daemon/monitoring/event_log.h"

namespace syncline {

constexpr std::chrono::minutes kSampleTimeout{5};
constexpr std::chrono::seconds kStrandedSampleInterval{1};
constexpr std::size_t kMaxSampleWaits = 48, kRateSeconds = 15;
constexpr std::uint64_t kMinuteMs = 60'000;

// Returns how long it took to notice and hash a file. The kernel dates files by a coarse clock, so
// a short time means nothing. After a long time the file was rather moved here than written.
static std::chrono::milliseconds time_since_write(const Fingerprint& fingerprint,
                                                  std::uint64_t wall_ms) {
  constexpr std::int64_t kCoarseMs = 10, kMovedMs = 60'000;
  const std::int64_t ms = static_cast<std::int64_t>(wall_ms) - fingerprint.ctime_ns / 1'000'000;
  return std::chrono::milliseconds(ms > kCoarseMs && ms < kMovedMs ? ms : 0);
}

void Activity::on_entry(FolderId folder, std::string_view path, const PathEntry& was,
                        const PathEntry& is) {
  if (was.pending() && !is.pending()) {
    ++applied_;
    if (was.live->content.kind == Kind::file) applied_bytes_ += was.live->content.size;
  }
  if (!has_new_bytes(was, is) || is.disk->dot.seq == 0) return;
  const std::uint64_t wall_ms = current_time().wall_ms;
  const std::uint64_t age_ms = wall_ms - std::min(wall_ms, is.disk->hlc.ms());
  if (age_ms >= MinuteStatus::kKept * kMinuteMs) return;  // a first sync brings no uploads
  Minute& minute = minute_at(wall_ms - age_ms);
  ++minute.uploads;
  minute.bytes += is.disk->state.content.size;
  if (is.disk->dot.actor != driver_.actor()) return arrival_.add(age_ms * 1000);
  ++own_uploads_;
  const auto now = Clock::now();
  if (!sampler_.on_upload(now) || waits_.size() + chosen_.size() >= kMaxSampleWaits) return;
  chosen_.push_back({folder, std::string(path),
                     now - time_since_write(is.disk->state.fingerprint, wall_ms), sampler_.take()});
}

Activity::Minute& Activity::minute_at(std::uint64_t wall_ms) {
  if (minutes_.size() > 2 * MinuteStatus::kKept) {
    const std::uint64_t present = current_time().wall_ms / kMinuteMs;
    std::erase_if(minutes_, [&](const auto& m) {
      return m.first > present || present - m.first >= MinuteStatus::kKept;
    });
  }
  return minutes_[wall_ms / kMinuteMs];
}

void Activity::poll() {
  const auto now = Clock::now();
  measure_rate(now);
  if (!waits_.empty() && now - waits_.begin()->second.written > kSampleTimeout)
    end_wait(waits_.begin()->first);
  if (stranded_ && stranded_->due && now >= *stranded_->due) {
    stranded_->due.reset();
    chosen_.push_back(stranded_->sample);
  }
  for (Sample& sample : std::exchange(chosen_, {})) {
    const auto id =
        driver_.replica().start_wait(sample.folder, sample.path, {.passive = true}, current_time());
    if (!id && sample.uploads == 0) stranded_.reset();
    if (!id) continue;
    waits_[*id] = std::move(sample);
    driver_.post(Tick{});
  }
}

void Activity::end_wait(std::uint64_t id) {
  const auto wait = waits_.extract(id);
  if (!wait) return;
  const WaitView view = driver_.replica().wait_state(id);
  driver_.replica().end_wait(id);
  const Sample& sample = wait.mapped();
  const auto us = (Clock::now() - sample.written) / std::chrono::microseconds(1);
  const Latency latency{static_cast<std::uint64_t>(us), sample.uploads};
  std::vector<NodeId> down = down_among(view.absent);
  if (sample.uploads == 0) {
    report(latency);
    std::erase_if(stranded_->servers,
                  [&](const NodeId& server) { return std::ranges::count(down, server) == 0; });
    stranded_->due = Clock::now() + kStrandedSampleInterval;
    if (stranded_->servers.empty() || view.is_subtree) stranded_.reset();
    return;
  }
  if (!stranded_ && !down.empty())
    stranded_ = Stranded{{sample.folder, sample.path, sample.written, 0},
                         std::move(down),
                         Clock::now() + kStrandedSampleInterval};
  if (view.over && (!view.done || view.have.size() < 2)) return;  // there was nobody to reach
  everywhere_.add(latency.us);
  report(latency);
}

std::vector<NodeId> Activity::down_among(std::vector<NodeId> members) const {
  if (members.empty()) return members;
  for (const PeerView& peer : driver_.replica().peers())
    if (peer.linked) std::erase(members, peer.node);
  return members;
}

void Activity::report(const Latency& latency) {
  add_latency(latency);
  if (unreported_.size() < Report::kMaxLatencies) unreported_.push_back(latency);
}

void Activity::add_latency(const Latency& latency) {
  Minute& minute = minute_at(current_time().wall_ms);
  minute.slowest_us = std::max(minute.slowest_us, latency.us);
  if (latency.uploads > 0) minute.latency_us.add(latency.us, latency.uploads);
}

std::uint64_t Activity::changes_left() const {
  const Readiness& readiness = driver_.replica().readiness();
  std::uint64_t left = readiness.missing;
  for (const FolderLag& lag : readiness.folders) left += lag.changes;  // not the stuck ones
  return left;
}

void Activity::measure_rate(Clock::time_point now) {
  if (!applied_at_.empty() && now - applied_at_.back().first < std::chrono::seconds(1)) return;
  if (changes_left() == 0) {
    applied_ = applied_bytes_ = 0;
    applied_at_.clear();
  }
  applied_at_.emplace_back(now, applied_);
  if (applied_at_.size() > kRateSeconds) applied_at_.pop_front();
}

Progress Activity::progress() const {
  const std::uint64_t left = changes_left();
  if (left == 0) return {};
  Progress progress{applied_, left};
  count_bytes(progress);
  if (applied_at_.size() < 2) return progress;
  const auto& [from, before] = applied_at_.front();
  const auto ms = static_cast<std::uint64_t>((Clock::now() - from) / std::chrono::milliseconds(1));
  if (applied_ > before) progress.seconds_left = 1 + left * ms / (applied_ - before) / 1000;
  return progress;
}

// Changes that this node has not received yet have no size.
void Activity::count_bytes(Progress& progress) const {
  const Readiness& readiness = driver_.replica().readiness();
  if (2 * readiness.missing > progress.left) return;
  std::uint64_t pending = 0, fetched = 0;
  for (const FolderLag& lag : readiness.folders)
    pending += driver_.index().counts(lag.folder).pending_bytes;
  for (const TransferView& transfer : driver_.replica().transfers()) fetched += transfer.done;
  fetched = std::min(fetched, pending);
  progress.bytes_done = applied_bytes_ + fetched;
  progress.bytes_left = pending - fetched;
}

void Activity::add_to(StatusReply& s) const {
  s.uploads = UploadTotals{own_uploads_, everywhere_, arrival_};
  const std::uint64_t present = s.now.ms / kMinuteMs;
  Median hour;
  for (const auto& [number, m] : minutes_) {
    if (number > present || present - number >= MinuteStatus::kKept) continue;
    s.minutes.push_back(
        {WallTime{number * kMinuteMs}, m.uploads, m.bytes, m.latency_us.get(), m.slowest_us});
    hour.add(m.latency_us);
  }
  s.median_us = hour.get();
}

}  // namespace syncline
