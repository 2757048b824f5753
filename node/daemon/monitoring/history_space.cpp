#include "node/daemon/monitoring/history_space.h"

#include <fmt/format.h>

#include "protocol/text/text.h"
#include "storage/index/history_table.h"

namespace syncline {

// Returns the path of a large old version whose purge would free space, or "". It examines only the
// versions of the last hour, when the administrator may have tidied up, and the oldest ones.
static std::string large_old_version(Index& index, FolderId folder) {
  constexpr std::size_t kRowsExamined = 512;
  constexpr std::uint64_t kRecentMs = 3'600'000;
  const HistoryTable history(index, folder);
  std::string path;
  std::uint64_t most = 0;
  for (const Bytes& after : {age_position(current_time().wall_ms - kRecentMs), Bytes()}) {
    for (const HistoryRow& row : history.oldest(after, kRowsExamined)) {
      if (row.record.content.size <= most) continue;
      const std::uint64_t bytes = history.share_of(row).bytes;
      if (bytes <= most || index.conflict_needs(row.record.content.hash)) continue;
      most = bytes;
      path = row.record.path;
    }
  }
  return path;
}

std::string history_space_advice(const ReplicaDriver& driver, const Folders& folders,
                                 const DiskGauge& disks) {
  const std::vector<ProblemView> problems = driver.replica().problems();
  const LocalFolder* largest = nullptr;
  std::uint64_t most = 0;
  for (const auto& folder : folders.all()) {
    const FolderId id = folder->id();
    const auto lacks_space = [id](const ProblemView& problem) {
      return problem.folder == id && problem.kind == ProblemKind::disk_full;
    };
    if (!disks.is_full(id) && std::ranges::none_of(problems, lacks_space)) continue;
    // An alarm has its own advice, and a purge could erase the way back from an attack. The names
    // in a disposable folder are secrets.
    const HistorySummary history = driver.replica().history_summary(id);
    if (history.bytes <= most || !history.alarms.empty() || driver.replica().is_disposable(id))
      continue;
    most = history.bytes;
    largest = &*folder;
  }
  const std::string path = largest ? large_old_version(driver.index(), largest->id()) : "";
  if (path.empty()) return "";
  return fmt::format(
      "the history keeps {:.1f} MiB of deleted and replaced files on the full disk; `syncline "
      "deleted` lists them; to erase a file or directory from the history of all servers, run for "
      "example `syncline history purge {}`",
      static_cast<double>(most) / (1 << 20), shell_word(largest->path() + '/' + path));
}

}  // namespace syncline
