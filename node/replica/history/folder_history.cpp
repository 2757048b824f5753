#include "node/replica/history/folder_history.h"

#include "node/replica/retention/surplus_conflicts.h"
#include "protocol/arrival.h"
#include "protocol/rule.h"

namespace syncline::core {

constexpr std::size_t kMaxOpenQueries = 256;
constexpr std::size_t kMaxTiedRows = 8;
constexpr std::size_t kPageBytes = 128 << 10;

void FolderHistory::deliver(const InternalEvent& event) {
  if (const auto* changed = std::get_if<ConflictChanged>(&event.body)) {
    if (store.policy != kNoHistory) on_conflict(changed->conflict);
    if (!changed->conflict.resolved) close_surplus_conflicts(folder, store, event.path);
  }
  const auto* replaced = std::get_if<VersionReplaced>(&event.body);
  if (!replaced) return;
  if (store.policy != kNoHistory) {
    on_replaced(*replaced);
    close_conflicts(*replaced);
  }
  const auto& [version, successor] = *replaced->versions;
  cached_bytes.on_replaced(version ? &*version : nullptr, successor);
}

HistoryRow FolderHistory::row_of(const Record& version, const Record& successor) const {
  const std::uint64_t now_ms = std::min(folder.env.now.wall_ms, Hlc::kMaxMs);
  HistoryRow row{{version, arrival_ms(version, now_ms), arrival_ms(successor, now_ms),
                  successor.dot.actor, successor.content.kind},
                 store.clock.timestamp_ms()};
  // Some versions that a node writes by itself have no meaningful timestamp (see Draft::kEarliest):
  // those that bring a deleted directory back for a file in it, that delete such a directory again,
  // or that remove an unneeded directory. For such a successor, use the current time.
  const bool undoes_revival = successor.content.kind == Kind::deleted && successor.revision;
  if ((undoes_revival || successor.hlc <= version.hlc.next() ||
       successor.hlc.ms() == Draft::kEarliest) &&
      successor.content.kind != Kind::file && successor.cause != Cause::repeat &&
      !found_ms(successor))
    row.until_ms = std::max(row.until_ms, now_ms);
  // For the same reason, the timestamp of a tombstone or a directory may be too early. Such a
  // version begins when the previous version of its path ended.
  if (version.content.kind == Kind::deleted || version.content.kind == Kind::directory) {
    const auto before =
        store.table.list(version.path, false, history_position(version), kMaxTiedRows);
    if (version.content.kind == Kind::directory) row.from_ms = 0;
    for (const HistoryRow& earlier : before) {
      // If several earlier versions have the same timestamp, any of them may have been the current
      // one last.
      if (earlier.record.hlc == before.front().record.hlc)
        row.from_ms = std::max(row.from_ms, earlier.until_ms);
    }
  }
  return row;
}

// Stores the row, or loads the stored one into `row` if the version already has one. Returns false
// if the version does not belong in the history.
bool FolderHistory::record(HistoryRow& row) {
  if (store.policy.days == 0 || row.record.dot.seq == 0 || purges.covers(row) ||
      retention.is_cached(row))
    return false;
  if (auto known = store.table.get(history_position(row.record)))
    row = *std::move(known);
  else
    store.table.insert(row);
  store.on_changed(row);
  return true;
}

// True if the directory was already on a new member's disk when it joined, and the cluster's
// version now replaces it. Its owner and mode never applied to the cluster, so no rewind may
// restore them.
static bool is_overruled_copy(const Record& directory, const Record& successor) {
  return origin_of(directory).hlc.ms() == Draft::kEarliest &&
         successor.content.kind == Kind::directory && !successor.context.covers(directory.dot);
}

void FolderHistory::on_replaced(const VersionReplaced& event) {
  const auto& [version, successor] = *event.versions;
  const bool was_directory = version && version->content.kind == Kind::directory;
  if (was_directory && version->content == successor.content) return;
  if (was_directory && is_overruled_copy(*version, successor)) return;
  const Kind kind = version ? version->content.kind : Kind::deleted;
  const bool was_cached = version && folder.env.caches_of(folder.id).contains(
                                         version->path, kind_of_past(kind, successor.content.kind));
  const bool had_bytes = version && needs_bytes(version->content);
  if (had_bytes && !was_cached) store.ages.on_replaced(version->content.hash);
  // A file that is moved into a cache is as good as deleted, so that counts as no rename.
  if (needs_bytes(successor.content) &&
      !RULE(move_into_cache_is_damage, folder.env.is_cached(successor))) {
    store.ages.on_arrived(successor, store.table.references(successor.content.hash) > 0);
    if (!had_bytes) guard.on_new_file(successor);
  }
  if (version && !RULE(flush_raises_no_alarm, was_cached)) {
    HistoryRow row = row_of(*version, successor);
    row.until_ms = std::max(row.until_ms, dates.date_of(successor));
    row.is_protected = !store.ages.is_recent(*version);
    row.is_overruled = successor.cause == Cause::restore;
    const std::uint64_t cached = std::min(event.folder_bytes, cached_bytes.total());
    guard.on_replaced(row, successor,
                      event.folder_bytes - (RULE(cache_hides_no_damage, cached > 0) ? cached : 0));
    // A hostile member could backdate its change, so that an old purge erases the replaced version.
    if (folder.env.options.archive && purges.covers(row))
      row.until_ms = std::max(row.until_ms, store.clock.timestamp_ms());
    // The version already has a row if it lost a conflict, and the conflict arrived before the
    // winner. It has stayed the current version here until now, so update that row.
    if (HistoryRow known = row; record(known) && known != row) {
      row.has_bytes = known.has_bytes;
      row.is_protected |= known.is_protected;
      row.until_ms = std::max(row.until_ms, known.until_ms);
      if (folder.env.options.archive) row.from_ms = std::max(row.from_ms, known.from_ms);
      store.table.replace(known, row);
      store.on_changed(row);
    }
  }
  // A directory's timestamp does not say when it was created, so record an artificial tombstone for
  // the time before. It sorts as the oldest version of the path, so a rewind uses it only for times
  // that no other version covers.
  if (successor.content.kind == Kind::directory && !was_directory && successor.path != kRootPath) {
    HistoryRow absence =
        row_of({.folder = folder.id, .path = successor.path, .dot = successor.dot}, successor);
    absence.from_ms = 0;
    record(absence);
  }
  note_if_backdated(successor);
}

// Resolves the open conflicts of a file that an application on this server has deleted, which moves
// their losing versions into the history. Otherwise the conflicts of a site's cache files would
// pile up for ever. Only the deleting node does this, because only it can already tell a deletion
// from a rename.
void FolderHistory::close_conflicts(const VersionReplaced& event) {
  const auto& [deleted, tombstone] = *event.versions;
  if (folder.counts().open_conflicts == 0 || store.policy.days == 0 || !deleted ||
      deleted->content.kind == Kind::deleted || tombstone.content.kind != Kind::deleted ||
      tombstone.cause != Cause::edit || tombstone.dot.actor != folder.env.options.actor ||
      was_found_by_scan(tombstone) || !tombstone.context.covers(deleted->dot))
    return;
  if (needs_bytes(deleted->content) && !folder.path_with(deleted->content.hash).empty()) return;
  for (const Conflict& conflict : folder.open_conflicts_of(tombstone.path)) {
    const auto row = store.table.get(history_position(conflict.loser));
    // Resolve the conflict only if the history has a row for the losing version, so that it can
    // still be restored.
    if (RULE(deletion_closes_conflicts, row.has_value())) folder.ledger.conflicts.resolve(conflict);
  }
}

// If an archive does not believe a new version's date, it gives the version a row already while it
// is current, because there is no other place to store the corrected date.
void FolderHistory::note_if_backdated(const Record& live) {
  if (!folder.env.options.archive) return;
  const std::uint64_t date_ms = dates.date_of(live);
  if (date_ms == arrival_ms(live, folder.env.now.wall_ms)) return;
  HistoryRow row{{live, date_ms, date_ms, live.dot.actor, live.content.kind},
                 store.clock.timestamp_ms()};
  record(row);
}

// Gives a conflict's losing version a row, so that the history keeps its contents after the
// conflict has been resolved.
void FolderHistory::on_conflict(const Conflict& conflict) {
  const Record& loser = conflict.loser;
  store.conflicts.on_changed(conflict);
  if (conflict.resolved) {
    auto row = store.table.get(history_position(loser));
    if (!row || !row->has_bytes) return;
    // Protect the losing version of an old conflict from being dropped early, if its file was
    // deleted. Otherwise a hostile application could close conflicts by deleting their files, and
    // then flood the history to push the losers out.
    if (!exists(folder.peek(loser.path)) &&
        row->stored_ms + store.policy.protect_after_seconds * 1000 <= store.clock.timestamp_ms()) {
      HistoryRow protected_row = *row;
      protected_row.is_protected = true;
      store.table.replace(std::exchange(*row, protected_row), protected_row);
    }
    store.renew(*row);
    return;
  }
  HistoryRow row = row_of(loser, folder.get(loser.path).live.value_or(loser));
  if (purges.covers(row)) folder.ledger.conflicts.resolve(folder.id, loser.path, loser.dot);
  // An archive does not trust the writer's dates, so it records the loser as never having been
  // current. If the loser was the current version here, on_replaced() records the real period.
  if (folder.env.options.archive) row.until_ms = row.from_ms;
  if (record(row) && needs_bytes(loser.content)) store.table.set_has_bytes(row, true);
}

HistoryPage FolderHistory::read_page(const HistoryQuery& query) const {
  HistoryPage page{.id = query.id, .since_ms = retention.since_ms().value_or(0)};
  if (store.space.is_measured()) page.free_bytes = store.space.measured_free().bytes;
  page.pending_bytes = folder.counts().pending_bytes;
  auto rows = store.table.list(query.path, query.subtree, query.after, limits::history_page);
  if (rows.size() == limits::history_page) page.upto = history_position(rows.back().record);
  page.versions.reserve(rows.size());
  Writer encoded;
  for (HistoryRow& row : rows) {
    const bool is_inside = is_at_or_below(row.record.path, query.path);
    if (!is_inside || !query.period.overlaps(row) || purges.covers(row)) continue;
    write(encoded, page.versions.emplace_back(std::move(row)));
    if (encoded.data().size() < kPageBytes) continue;
    page.upto = history_position(page.versions.back().record);
    break;
  }
  return page;
}

void FolderHistory::answer(const HistoryQuery& query, std::function<void(HistoryPage)> done) {
  if (open_queries_ >= kMaxOpenQueries) return;
  if (query.period.first_ms == query.period.last_ms)
    retention.pin_for_rewind(query.period.first_ms);
  HistoryPage page = read_page(query);
  FindKeptJob job;
  for (PastVersion& version : page.versions) {
    const Content& content = version.record.content;
    version.has_bytes = needs_bytes(content) && !folder.path_with(content.hash).empty();
    const bool is_kept = !version.has_bytes && store.table.keeps(content.hash);
    if (is_kept) job.sizes[content.hash] = content.size;
    // `is_at_hand` means that restoring the version needs no extra disk space. Either its path
    // already has these contents, or the history's copy can be deleted once the file is back in the
    // synced folder. The latter is counted only if no other version or conflict shares the copy.
    version.is_at_hand =
        is_kept
            ? store.table.references(content.hash) == 1 &&
                  !folder.index.conflict_needs(content.hash)
            : version.has_bytes && disk_state(folder.peek(version.record.path)).content == content;
  }
  if (job.sizes.empty()) return done(std::move(page));
  ++open_queries_;
  const auto finish = [this, shared = std::make_shared<HistoryPage>(std::move(page)),
                       done](const std::vector<Hash128>& found) {
    --open_queries_;
    for (PastVersion& version : shared->versions)
      version.has_bytes |= std::ranges::binary_search(found, version.record.content.hash);
    done(std::move(*shared));
  };
  folder.jobs.start<std::vector<Hash128>>("", Priority::ordinary, std::move(job), finish);
}

HistorySummary FolderHistory::summary() const {
  const auto since_ms = retention.restorable_since_ms();
  std::vector<MassChange> rejected;
  for (const auto& [writer, verdicts] : book.verdicts()) {
    if (!verdicts.empty() && !verdicts.back().approves)
      rejected.push_back({writer, verdicts.back().period});
  }
  // The history of a new cache takes a while to shrink, and must not get the advice for one again.
  std::string directory = guard.main_directory();
  if (!directory.empty() &&
      folder.env.caches_of(folder.id).contains(directory + "/file", Kind::file))
    directory.clear();
  return {since_ms,
          since_ms ? std::max(*since_ms, retention.all_kept_since_ms()) : 0,
          store.table.totals().versions,
          store.table.totals().kept.bytes,
          book.open(),
          std::move(directory),
          std::move(rejected)};
}

}  // namespace syncline::core
