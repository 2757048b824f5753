#include "node/daemon/deleted_files.h"

#include "protocol/attributes.h"
#include "protocol/ignore.h"

namespace syncline {

// Returns the position in the order of age that precedes all rows stored at `ms`.
static Bytes before_time(std::uint64_t ms) { return age_position({{}, ms}).substr(0, sizeof ms); }

// The table can only be read forwards. So this goes back in slices of time that double. Of a slice
// that does not fit, it takes the beginning.
static std::vector<HistoryRow> recent_rows(const HistoryTable& table, std::uint64_t now_ms) {
  constexpr std::size_t kStep = 20;
  std::vector<HistoryRow> rows;
  std::uint64_t end_ms = now_ms + 1;
  for (std::uint64_t span_ms = 1000; end_ms > 0; span_ms *= 2) {
    const std::uint64_t begin_ms = end_ms - std::min(end_ms, span_ms);
    for (Bytes after = before_time(begin_ms); rows.size() + kStep <= limits::history_listed;) {
      auto page = table.oldest(after, kStep);
      std::erase_if(page, [&](const HistoryRow& row) { return row.stored_ms >= end_ms; });
      rows.insert(rows.end(), page.begin(), page.end());
      if (page.size() < kStep) break;
      after = age_position(page.back());
    }
    end_ms = begin_ms;
  }
  std::ranges::stable_sort(rows, std::greater{}, &HistoryRow::until_ms);
  return rows;
}

// False for a version that has come back, or has only got other attributes.
bool DeletedFiles::is_gone(const HistoryRow& row) const {
  const Content& past = row.record.content;
  if (past.kind != Kind::file && past.kind != Kind::symlink) return false;
  const PathEntry* entry = driver_.index().peek(row.record.folder, row.record.path);
  return !entry || !entry->live || !same_data(entry->live->content, past);
}

Result<ControlReply> DeletedFiles::list(const DeletedRequest& request) const {
  const auto place =
      paths_.locate_pattern(request.folder, request.pattern.empty() ? "." : request.pattern);
  if (!place) return tl::unexpected(place.error());
  const IgnoreRules pattern = IgnoreRules::parse("- " + place->path);
  if (!pattern.problems().empty())
    return fail(Error::Code::invalid, "bad pattern: " + pattern.problems().front().text);
  const FolderId id = place->folder->id();
  const HistoryTable table(driver_.index(), id);
  // The writer's clock may be ahead of the one that has dated the rows.
  const Bytes first =
      before_time(request.since.ms - std::min(request.since.ms, limits::clock_ahead_ms));
  const auto rows = request.recent
                        ? recent_rows(table, current_time().wall_ms)
                        : table.oldest(std::max(first, request.after), limits::history_listed);
  DeletedReply reply{.since = {driver_.replica().history_summary(id).since_ms.value_or(0)}};
  if (!request.recent && rows.size() == limits::history_listed)
    reply.next = age_position(rows.back());
  for (const HistoryRow& row : rows) {
    const Record& record = row.record;
    // No pattern matches the ignore file.
    const bool matches = place->path == "*" || place->path == '/' + record.path ||
                         pattern.ignores(record.path, false);
    if (row.until_ms < request.since.ms || !matches || !is_gone(row)) continue;
    reply.files.push_back({place->folder->home.name,
                           record.path,
                           conflict_id(record),
                           record.content.size,
                           {row.until_ms},
                           members_.name_of(driver_.replica().node_of(row.replaced_on)),
                           row.replaced_by != Kind::deleted});
  }
  return reply;
}

}  // namespace syncline
