#include "node/daemon/commands/history/history_commands.h"

#include "node/daemon/commands/history/chunk_detector.h"
#include "node/daemon/folders/chosen_folders.h"
#include "node/daemon/monitoring/path_purpose.h"
#include "protocol/access_rule.h"
#include "protocol/ignore.h"

namespace syncline {

// An empty name stands for all folders.
Async<Status> HistoryCommands::walk(std::string folder, VisitRow visit) {
  constexpr std::size_t kRowsPerStep = 512;
  const auto chosen = chosen_folders(folders_, folder);
  if (!chosen) co_return std::unexpected(chosen.error());
  for (const FolderId id : *chosen) {
    for (Bytes after;;) {
      co_await work_.pause();
      const HistoryTable table(driver_.index(), id);
      const std::vector<HistoryRow> rows = table.list("", true, after, kRowsPerStep);
      for (const HistoryRow& row : rows) visit(table, row);
      if (rows.size() < kRowsPerStep) break;
      after = history_position(rows.back().record);
    }
  }
  co_return {};
}

UsageEntry HistoryCommands::entry_of(const UsageTally::Sum& sum, const LocalFolder& folder) const {
  UsageEntry entry{folder.home.name, sum.path, sum.is_directory, sum.bytes, sum.versions};
  Replica& replica = driver_.replica();
  // A purge, or a new cache, could erase the way back from an attack.
  const bool may_erase = replica.history_summary(sum.folder).alarms.empty();
  const Kind kind = sum.is_directory ? Kind::directory : Kind::file;
  if (sum.path != kIgnoreFile && !is_access_rule(sum.path) &&
      replica.explain(sum.folder, sum.path, kind, current_time()).reason != PathReason::ignored) {
    const std::string rule = literal_pattern(sum.path) + (sum.is_directory ? "/" : "");
    const PathPurpose purpose = purpose_of_path(sum.path, sum.is_directory);
    if (purpose == PathPurpose::server_output) entry.rule = rule;
    // What a cache still has in the history are its access rules, which no rule would drop.
    const std::string file = sum.path + (sum.is_directory ? "/file" : "");
    if (purpose == PathPurpose::cache && may_erase &&
        !replica.caches(sum.folder).contains(file, Kind::file))
      entry.cache_rule = rule;
  }
  if (may_erase) entry.purge_path = folder.path() + '/' + sum.path;
  return entry;
}

AsyncReply HistoryCommands::usage(UsageRequest request) {
  UsageReply reply;
  UsageTally tally(request.limit);
  const auto visit = [&](const HistoryTable& table, const HistoryRow& row) {
    const std::uint64_t bytes = table.share_of(row).bytes;
    if (bytes == 0) return;
    reply.bytes += bytes;
    ++reply.versions;
    // The names in a disposable folder are secrets.
    if (!driver_.replica().is_disposable(row.record.folder))
      tally.add(row.record.folder, row.record.path, bytes);
  };
  const Status walked = co_await walk(request.folder, visit);
  if (!walked) co_return std::unexpected(walked.error());
  for (const UsageTally::Sum& sum : tally.finish()) {
    const LocalFolder* folder = folders_.find(sum.folder);
    if (folder && !folder->home.removing) reply.paths.push_back(entry_of(sum, *folder));
  }
  reply.path_count = tally.sum_count();
  co_return reply;
}

AsyncReply HistoryCommands::chunked_uploads() {
  ChunkDetector detector(driver_.index());
  const Status walked =
      co_await walk("", [&](const HistoryTable&, const HistoryRow& row) { detector.add(row); });
  if (!walked) co_return std::unexpected(walked.error());
  ChunkedUploadsReply reply;
  for (auto& [folder, uploads] : detector.finish()) {
    uploads.folder = folders_.name_of(folder);
    uploads.example = driver_.replica().shown(folder, uploads.example);
    reply.folders.push_back(std::move(uploads));
  }
  co_return reply;
}

}  // namespace syncline
