#include "node/replica/history/bursts.h"

#include "protocol/control/recovery.h"

namespace syncline::core {

void Bursts::add(std::uint64_t at_ms, std::uint64_t files) {
  Burst& second = seconds_[at_ms / 1000];
  second.period = {std::min(second.period.first_ms, at_ms), std::max(second.period.last_ms, at_ms)};
  second.files += files;
}

std::vector<Bursts::Burst> Bursts::split(std::uint64_t pause_ms) const {
  std::vector<Burst> bursts;
  for (const auto& [key, second] : seconds_) {
    if (bursts.empty() || second.period.first_ms >= bursts.back().period.last_ms + pause_ms)
      bursts.push_back({second.period});
    bursts.back().period.last_ms = second.period.last_ms;
    bursts.back().files += second.files;
  }
  return bursts;
}

// An attack may come in waves, while users and administrators delete far fewer files. What
// counts as a pause depends on the pace that has raised the alarm, because an attack may be slow.
std::uint64_t Bursts::end_of_mass_change(const Period& alarm) const {
  constexpr std::uint64_t kSmallestWave = 10, kSmallestShare = 10, kGapsInPause = 10;
  std::uint64_t noticed = 1, end_ms = alarm.last_ms;
  for (const auto& [key, second] : seconds_)
    noticed += second.period.first_ms <= alarm.last_ms ? second.files : 0;
  const std::uint64_t length_ms = alarm.last_ms - std::min(alarm.last_ms, alarm.first_ms);
  const std::uint64_t pause_ms = std::max(kPauseMs, length_ms / noticed * kGapsInPause);
  std::uint64_t damaged = 0;
  for (const auto& [period, files] : split(pause_ms)) {
    const bool is_wave = files >= std::max(kSmallestWave, damaged / kSmallestShare);
    if (!is_wave && period.first_ms >= alarm.last_ms + pause_ms) continue;
    end_ms = std::max(end_ms, period.last_ms);
    damaged += files;
  }
  return end_ms + pause_ms - 1;
}

void Surprises::add(const NodeId& writer, std::uint64_t at_ms, HistoryView::Line line) {
  constexpr std::size_t kMaxSampledSeconds = 4'096;
  ++changes_;
  bursts_[writer].add(at_ms);
  auto& lines = samples_[{at_ms / 1000, writer}];
  if (lines.size() < Plan::kFewLines) lines.push_back(std::move(line));
  if (samples_.size() > kMaxSampledSeconds) samples_.erase(samples_.begin());
}

void Surprises::add_latecomer(HistoryView::Line line) {
  ++changes_;
  if (latecomers_.size() < limits::history_listed) latecomers_.push_back(std::move(line));
}

std::vector<HistoryView::Line> Surprises::take() {
  if (changes_ <= Plan::kFewLines) return {};
  Bursts::Burst damage;
  NodeId culprit;
  for (const auto& [writer, bursts] : bursts_) {
    for (const Bursts::Burst& burst : bursts.split()) {
      if (burst.files <= damage.files) continue;
      damage = burst;
      culprit = writer;
    }
  }
  std::vector<HistoryView::Line> lines = std::move(latecomers_);
  for (auto sample = samples_.rbegin(); sample != samples_.rend(); ++sample) {
    const auto& [second, writer] = sample->first;
    const bool is_damage = writer == culprit && second >= damage.period.first_ms / 1000 &&
                           second <= damage.period.last_ms / 1000;
    if (!is_damage) std::ranges::move(sample->second, std::back_inserter(lines));
  }
  std::ranges::stable_partition(lines,
                                [](const auto& line) { return line.what == kChangeRestored; });
  lines.resize(std::min(lines.size(), limits::history_listed));
  return lines;
}

}  // namespace syncline::core
