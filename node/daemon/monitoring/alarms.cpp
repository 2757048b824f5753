#include "node/daemon/monitoring/alarms.h"

#include <fmt/ranges.h>
#include <spdlog/spdlog.h>

#include "node/daemon/folders/command_paths.h"
#include "node/daemon/monitoring/path_purpose.h"
#include "protocol/ignore_mistake.h"
#include "protocol/text/plural.h"
#include "protocol/text/text.h"

namespace syncline {

static AlarmStatus alarm_status(const MassChange& alarm, const Members& members) {
  return {members.name_of(alarm.writer),
          {alarm.period.first_ms},
          alarm.files,
          alarm.bytes,
          std::ranges::count(alarm.held_on, members.all().front().node) > 0,
          alarm.over_quota,
          members.names_of(alarm.held_on)};
}

void add_history(FolderStatus& status, const HistorySummary& summary, const Members& members) {
  status.history = {{summary.since_ms.value_or(0)},
                    summary.versions,
                    summary.bytes,
                    {summary.short_lived_since_ms}};
  for (const MassChange& alarm : summary.alarms)
    status.alarms.push_back(alarm_status(alarm, members));
}

// Returns a sentence on how to keep the directory's old versions out of the history, or "".
static std::string advice_for_directory(const std::string& folder, const std::string& directory,
                                        bool awaits_approval) {
  constexpr std::size_t kLongestName = 200;  // an application chooses it, and status has a limit
  if (directory.empty() || directory.size() > kLongestName) return "";
  const std::string rule = literal_pattern(directory) + '/';
  const std::string origin = fmt::format(". Most old versions are from {}/", printable(directory));
  switch (purpose_of_path(directory, true)) {
    case PathPurpose::cache:
      return fmt::format("{}. If the application can make these files again, {}run `{}`", origin,
                         awaits_approval ? "first " : "", cache_add_command(folder, rule));
    case PathPurpose::server_output:
      return fmt::format("{}. If that directory contains only backups or logs, first run `{}`",
                         origin, ignore_add_command(folder, rule));
    case PathPurpose::unknown:
      break;
  }
  return origin;
}

std::string alarm_text(const AlarmStatus& alarm, const std::string& folder,
                       const HistorySummary& history) {
  const std::string& directory = history.main_directory;
  std::string text = fmt::format("mass change: {} has deleted or rewritten {}", alarm.node,
                                 counted(alarm.files, "file"));
  if (alarm.over_quota) text += "; keeping the old versions has put the history over its quota";
  if (!alarm.held_on.empty())
    text += fmt::format("; its changes are held on {}", fmt::join(alarm.held_on, ", "));
  text += fmt::format("; to undo that, run `syncline reject --folder {} --server {}`",
                      shell_word(folder), shell_word(alarm.node));
  if (alarm.over_quota || !alarm.held_on.empty())
    return text +
           fmt::format("; to accept it, run `syncline approve --folder {} --server {}`",
                       shell_word(folder), shell_word(alarm.node)) +
           advice_for_directory(folder, directory, true);
  text += ". If it was intended, you need not do anything, because the alarm ends in a day";
  // A flush would raise this alarm again and again.
  if (purpose_of_path(directory, true) == PathPurpose::cache)
    text += advice_for_directory(folder, directory, false);
  return text;
}

// All servers that have a folder list the same alarms.
void drop_repeated_alarms(StatusReply& status) {
  std::vector<ProblemStatus> told;
  const auto is_alarm = [](const ProblemStatus& p) { return p.kind == ProblemKind::mass_change; };
  const auto is_repeated = [&](const ProblemStatus& p) {
    return is_alarm(p) && std::ranges::count(told, p.folder, &ProblemStatus::folder) > 0;
  };
  std::ranges::copy_if(status.problems, std::back_inserter(told), is_alarm);
  for (PeerStatus& peer : status.peers) {
    const std::uint64_t dropped = std::erase_if(peer.problems, is_repeated);
    peer.problem_count -= std::min(peer.problem_count, dropped);
    std::ranges::copy_if(peer.problems, std::back_inserter(told), is_alarm);
  }
}

void Alarms::poll() {
  const auto known = std::exchange(open_, {});
  for (const auto& folder : folders_.all()) {
    const HistorySummary summary = driver_.replica().history_summary(folder->id());
    for (const MassChange& change : summary.alarms) {
      // A warning is told again when it begins to need a decision, and for each further mass
      // change.
      const Key key{folder->id(), change.writer};
      const unsigned level = change.held_on.empty() ? change.over_quota : 2;
      const auto told = known.find(key);
      const Told before = told == known.end() ? Told{} : told->second;
      open_[key] = {std::max(level, before.level), change.repeats};
      if (told != known.end() && before.level >= level && before.repeats >= change.repeats)
        continue;
      const AlarmStatus alarm = alarm_status(change, members_);
      const std::string text = alarm_text(alarm, folder->home.name, summary);
      spdlog::warn("folder {}: {}", folder->home.name, text);
      events_.raise(
          {.type = "mass_change", .folder = folder->home.name, .server = alarm.node, .text = text});
    }
  }
}

}  // namespace syncline
