#include "node/replica/history/bursts.h"

#include <ranges>

#include "protocol/control/recovery.h"
#include "protocol/subtree.h"
#include "protocol/text/ascii.h"

namespace syncline::core {

static void join_bursts(Burst& burst, const Burst& other) {
  if (burst.files == 0) burst.directory = other.directory;
  while (!is_at_or_below(other.directory, burst.directory))
    burst.directory.resize(parent_path(burst.directory).size());
  burst.period = {std::min(burst.period.first_ms, other.period.first_ms),
                  std::max(burst.period.last_ms, other.period.last_ms)};
  burst.files += other.files;
}

void Bursts::add(std::uint64_t at_ms, std::string_view path) {
  join_bursts(seconds_[at_ms / 1000], {{at_ms, at_ms}, 1, std::string(parent_path(path))});
}

std::vector<Burst> Bursts::split(std::uint64_t pause_ms) const {
  std::vector<Burst> bursts;
  for (const auto& [key, second] : seconds_) {
    if (bursts.empty() || second.period.first_ms >= bursts.back().period.last_ms + pause_ms)
      bursts.emplace_back();
    join_bursts(bursts.back(), second);
  }
  return bursts;
}

Pauses pauses_between(std::span<const Burst> bursts, std::uint64_t pause_ms) {
  Pauses pauses;
  for (const auto& [earlier, later] : bursts | std::views::pairwise) {
    const Period pause{earlier.period.last_ms + pause_ms, later.period.first_ms - pause_ms};
    if (pause.first_ms <= pause.last_ms) pauses.periods.push_back(pause);
  }
  return pauses;
}

// What counts as a pause depends on the pace that has raised the alarm, because an attack may be
// slow. A few large files can raise an alarm, too, and then no burst of that time has many.
void Bursts::find_mass_change(const Period& alarm, HistoryView& view) const {
  constexpr std::uint64_t kGapsInPause = 10;
  std::uint64_t noticed = 1;
  for (const auto& [key, second] : seconds_)
    noticed += second.period.first_ms <= alarm.last_ms ? second.files : 0;
  const std::uint64_t length_ms = alarm.last_ms - std::min(alarm.last_ms, alarm.first_ms);
  const std::uint64_t pause_ms = std::max(kPauseMs, length_ms / noticed * kGapsInPause);
  const auto is_early = [&](const Burst& b) {
    return b.period.first_ms < alarm.last_ms + pause_ms;
  };
  std::vector<Burst> bursts = split(pause_ms);
  const bool began_with_many = std::ranges::any_of(
      bursts, [&](const Burst& burst) { return is_early(burst) && burst.files >= kFewestFiles; });
  std::erase_if(bursts, [&](const Burst& burst) {
    return burst.files < kFewestFiles && (began_with_many || !is_early(burst));
  });
  view.bursts = bursts;
  // The alarm's own time may have changes that are not counted, such as those of directories.
  if (bursts.empty() || !is_early(bursts.front())) bursts.insert(bursts.begin(), Burst{alarm});
  view.mass_change_end_ms = std::max(alarm.last_ms, bursts.back().period.last_ms) + pause_ms - 1;
  view.mass_change_pauses = pauses_between(bursts, pause_ms);
}

// Apache's AddHandler goes by any of a name's extensions, as in shell.php.jpg. PHP's .user.ini can
// have any file run before each script.
bool may_be_run(std::string_view path) {
  constexpr std::array<std::string_view, 22> kExtensions{
      "php",   "php3", "php4", "php5", "php7", "php8", "pht", "phtml", "phar",   "cgi",  "pl",
      "shtml", "py",   "asp",  "aspx", "ashx", "asmx", "cfm", "jsp",   "cshtml", "jspx", "stm"};
  const std::string name = ascii_lower(std::string(path.substr(path.rfind('/') + 1)));
  if (name == ".user.ini") return true;
  return std::ranges::any_of(name | std::views::split('.') | std::views::drop(1), [&](auto part) {
    return std::ranges::contains(kExtensions, std::string_view(part));
  });
}

bool Surprises::takes_as_runnable(const HistoryView::Line& line) {
  ++changes_;
  if (line.what != kChangeRestored || !may_be_run(line.path)) return false;
  if (runnable_.size() < limits::history_listed) runnable_.push_back(line);
  return true;
}

void Surprises::add(const NodeId& writer, std::uint64_t at_ms, HistoryView::Line line) {
  constexpr std::size_t kMaxSampledSeconds = 4'096;
  bursts_[writer].add(at_ms, line.path);
  if (takes_as_runnable(line)) return;
  auto& lines = samples_[{at_ms / 1000, writer}];
  if (lines.size() < Plan::kFewLines) lines.push_back(std::move(line));
  if (samples_.size() > kMaxSampledSeconds) samples_.erase(samples_.begin());
}

void Surprises::add_latecomer(HistoryView::Line line) {
  if (!takes_as_runnable(line) && latecomers_.size() < limits::history_listed)
    latecomers_.push_back(std::move(line));
}

void Surprises::finish(HistoryView& view) {
  if (changes_ <= Plan::kFewLines) return;
  Burst damage;
  NodeId culprit;
  for (const auto& [writer, bursts] : bursts_) {
    for (const Burst& burst : bursts.split()) {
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
  view.runnable = runnable_.size();
  view.surprises = std::move(runnable_);
  view.surprises.append_range(lines | std::views::take(limits::history_listed - view.runnable));
}

}  // namespace syncline::core
