#include "node/replica/contents/history_store.h"

#include "protocol/arrival.h"
#include "protocol/check.h"

namespace syncline::core {

HistoryStore::HistoryStore(FolderScope& folder, const Peers& peers, const Tasks& tasks,
                           const Fetcher& fetcher)
    : policy(folder.settings.history),
      table(folder.ledger.history_table(folder.id)),
      clock(folder, peers),
      ages(folder, policy),
      space(folder.env, policy),
      conflicts(folder, table),
      folder_(folder),
      tasks_(tasks),
      fetcher_(fetcher) {}

bool HistoryStore::retain(const OnDisk& disk, const Record& successor) {
  constexpr std::size_t kRowsSearched = 16;
  if (table.totals().versions == 0) return false;
  const Content& content = disk.state.content;
  const auto retain_for = [&](HistoryRow row) {
    if (!same_bytes(row.record.content, content)) return false;
    row.is_protected |= !ages.is_young(content.hash);
    renew(row);
    return true;
  };
  const auto shown = table.get(history_position(successor.path, disk.hlc, disk.dot));
  // A later version may have the same contents as the one on the disk, for example after a `touch`
  // that this node has not applied. Each row names the server that replaced its version, so only
  // the newest row with these contents names the server that overwrote or deleted them. Make that
  // row reference the contents, too.
  if (!shown || !retain_for(*shown) ||
      shown->until_ms < arrival_ms(successor, folder_.env.now.wall_ms)) {
    for (const HistoryRow& row : table.list(successor.path, false, "", kRowsSearched))
      if (retain_for(row)) break;
  }
  table.set_in_tree(content, false);
  return table.keeps(content.hash);
}

void HistoryStore::renew(HistoryRow& row) {
  table.set_has_bytes(row, true);
  HistoryRow renewed = row;
  renewed.stored_ms = clock.timestamp_ms();
  table.replace(std::exchange(row, renewed), renewed);
  on_changed(row);
}

void HistoryStore::share(HistoryRow row) {
  if (row.has_bytes) return;
  const bool has_file = table.keeps(row.record.content.hash);
  table.set_has_bytes(row, true);
  table.set_in_tree(row.record.content, !has_file);
  on_changed(row);
}

void HistoryStore::on_changed(const HistoryRow& row) {
  renewed_ms_ = std::min(renewed_ms_, row.stored_ms);
  if (row.is_protected) unoffered_ms_ = std::min(unoffered_ms_, row.stored_ms);
}

void HistoryStore::release(HistoryRow& row) {
  if (!row.has_bytes) return;
  const Footprint before = table.totals().kept;
  table.set_has_bytes(row, false);
  space.on_dropped(before - table.totals().kept);
  drop_if_unreferenced(row.record.content.hash);
}

void HistoryStore::drop_second_copy(const Content& content) {
  constexpr std::size_t kNamesSearched = 4;
  if (!table.keeps(content.hash) || folder_.index.conflict_needs(content.hash)) return;
  const auto stays = [&](const std::string& path) { return !folder_.peek(path).behind(); };
  if (std::ranges::none_of(folder_.index.paths_with(folder_.id, content.hash, kNamesSearched),
                           stays))
    return;
  table.set_in_tree(content, true);
  space.on_dropped(Footprint::of_file(content.size));
  unreferenced_.insert(content.hash);
  needs_sync_ = true;
}

void HistoryStore::drop_if_unreferenced(const Hash128& content) {
  if (!table.keeps(content)) unreferenced_.insert(content);
}

void HistoryStore::sweep() {
  if (!sweep_from_) return;
  const ListHistoryJob job{*std::exchange(sweep_from_, std::nullopt)};
  folder_.jobs.start<std::vector<Hash128>>("", Priority::bulk, job,
                                           [this, job](const auto& contents) {
                                             if (folder_.stopped()) sweep_from_ = job.first_byte;
                                             for (const Hash128& content : contents)
                                               drop_if_unreferenced(content);
                                             if (!contents.empty())
                                               sweep_from_ = contents.front().bytes[0] + 1U;
                                           });
}

Footprint HistoryStore::unwritten() const {
  Footprint sum;
  for (const auto& [path, task] : tasks_) {
    const Content& content = task.target.content;
    if (!needs_bytes(content) || (task.applying && !task.payload.bytes)) continue;
    sum += Footprint::of_file(content.size) - Footprint{fetcher_.staged_bytes(content.hash), 0};
  }
  return sum;
}

void HistoryStore::flush(std::function<void(bool)> done) {
  CHECK(!flushing_);
  flushing_ = true;
  dropping_ = std::exchange(unreferenced_, {});
  std::erase_if(dropping_, [&](const Hash128& content) { return table.keeps(content); });
  const bool syncs = std::exchange(needs_sync_, false);
  const auto finish = [this, syncs, done = std::move(done)](const Result<DiskUsage>& usage) {
    flushing_ = false;
    if (usage) space.on_measured(*usage, unwritten(), table.totals().kept);
    if (!usage) {
      unreferenced_.merge(dropping_);
      needs_sync_ |= syncs;
    }
    dropping_.clear();
    done(usage.has_value());
  };
  folder_.jobs.start<Result<DiskUsage>>(
      "", Priority::ordinary, TrimHistoryJob{{dropping_.begin(), dropping_.end()}, syncs}, finish);
}

}  // namespace syncline::core
