#include "node/daemon/commands/history/past_surveys.h"

#include "node/daemon/commands/history/chunk_detector.h"
#include "node/daemon/folders/chosen_folders.h"
#include "node/daemon/folders/command_paths.h"
#include "node/daemon/monitoring/path_purpose.h"
#include "protocol/access_rule.h"
#include "protocol/ignore.h"

namespace syncline {

void PastSurveys::walk(std::vector<FolderId> folders, VisitRow visit, std::function<void()> done) {
  constexpr std::size_t kRowsPerStep = 512;
  work_.add([this, folders = std::move(folders), visit = std::move(visit), done = std::move(done),
             after = Bytes()]() mutable -> std::optional<Clock::duration> {
    if (folders.empty()) {
      done();
      return std::nullopt;
    }
    const HistoryTable table(driver_.index(), folders.back());
    const std::vector<HistoryRow> rows = table.list("", true, after, kRowsPerStep);
    for (const HistoryRow& row : rows) visit(table, row);
    after = rows.size() < kRowsPerStep ? Bytes() : history_position(rows.back().record);
    if (after.empty()) folders.pop_back();
    return SlicedWork::kSoon;
  });
}

UsageEntry PastSurveys::entry_of(const UsageTally::Sum& sum, const LocalFolder& folder) const {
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

void PastSurveys::usage(const UsageRequest& request, const Answer<UsageReply>& done) {
  const auto folders = chosen_folders(folders_, request.folder);
  if (!folders) return done(std::unexpected(folders.error()));
  const auto reply = std::make_shared<UsageReply>();
  const auto tally = std::make_shared<UsageTally>(request.limit);
  const auto visit = [this, reply, tally](const HistoryTable& table, const HistoryRow& row) {
    const std::uint64_t bytes = table.share_of(row).bytes;
    if (bytes == 0) return;
    reply->bytes += bytes;
    ++reply->versions;
    // The names in a disposable folder are secrets.
    if (!driver_.replica().is_disposable(row.record.folder))
      tally->add(row.record.folder, row.record.path, bytes);
  };
  walk(*folders, visit, [this, reply, tally, done] {
    for (const UsageTally::Sum& sum : tally->finish()) {
      const LocalFolder* folder = folders_.find(sum.folder);
      if (folder && !folder->home.removing) reply->paths.push_back(entry_of(sum, *folder));
    }
    reply->path_count = tally->sum_count();
    done(*reply);
  });
}

void PastSurveys::chunked_uploads(const Answer<ChunkedUploadsReply>& done) {
  const auto detector = std::make_shared<ChunkDetector>(driver_.index());
  const auto visit = [detector](const HistoryTable&, const HistoryRow& row) { detector->add(row); };
  walk(chosen_folders(folders_, "").value(), visit, [this, detector, done] {
    ChunkedUploadsReply reply;
    for (auto& [folder, uploads] : detector->finish()) {
      uploads.folder = folders_.name_of(folder);
      uploads.example = driver_.replica().shown(folder, uploads.example);
      reply.folders.push_back(std::move(uploads));
    }
    done(std::move(reply));
  });
}

}  // namespace syncline
