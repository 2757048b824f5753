#include "node/daemon/alarms.h"

#include <spdlog/spdlog.h>

namespace syncline {

static AlarmStatus alarm_status(const MassChange& alarm, bool holds, const Members& members) {
  return {members.name_of(alarm.writer),
          {alarm.period.first_ms},
          alarm.files,
          alarm.bytes,
          holds && alarm.writer != members.all().front().node};
}

void add_history(FolderStatus& status, const HistorySummary& summary, const Members& members) {
  status.history = {{summary.since_ms.value_or(0)}, summary.versions, summary.bytes};
  for (const MassChange& alarm : summary.alarms)
    status.alarms.push_back(alarm_status(alarm, summary.holds, members));
}

std::string alarm_text(const AlarmStatus& alarm) {
  return fmt::format(
      "mass change: {} has deleted or rewritten {} or more files since {}{}; run `syncline "
      "approve` or `syncline reject`",
      alarm.node, alarm.files, iso8601(alarm.since), alarm.holding ? ", and the rest is held" : "");
}

void Alarms::poll() {
  const auto known = std::exchange(open_, {});
  for (const auto& folder : folders_.all()) {
    const HistorySummary summary = driver_.replica().history_summary(folder->id());
    for (const MassChange& change : summary.alarms) {
      open_.emplace(folder->id(), change.writer);
      if (known.contains({folder->id(), change.writer})) continue;
      const AlarmStatus alarm = alarm_status(change, summary.holds, members_);
      spdlog::warn("folder {}: {}", folder->home.name, alarm_text(alarm));
      events_.raise({.type = "brake",
                     .folder = folder->home.name,
                     .server = alarm.node,
                     .text = alarm_text(alarm)});
    }
  }
}

}  // namespace syncline
