#include "node/replica/contents/history_store.h"

#include <cassert>

namespace syncline::core {

constexpr std::size_t kMaxSharers = 16;

bool HistoryStore::claim(const std::string& path, const OnDisk& disk) {
  if (table.totals().versions == 0) return false;
  auto row = table.get(history_position(path, disk.hlc, disk.dot));
  if (!row || !same_bytes(row->record.content, disk.state.content)) return false;
  table.set_has_bytes(*row, true);
  // After a chmod or a touch these are also the bytes of earlier versions, which may be pinned.
  if (row->record.base != row->record.content.hash) return true;
  for (HistoryRow& earlier : table.list(path, false, history_position(row->record), kMaxSharers)) {
    if (same_bytes(earlier.record.content, disk.state.content)) table.set_has_bytes(earlier, true);
  }
  return true;
}

void HistoryStore::release(HistoryRow& row) {
  if (!row.has_bytes) return;
  table.set_has_bytes(row, false);
  drop_if_unclaimed(row.record.content.hash);
}

void HistoryStore::drop_if_unclaimed(const Hash128& content) {
  if (!table.keeps(content)) unclaimed_.insert(content);
}

void HistoryStore::flush(std::function<void(const Result<DiskUsage>&)> done) {
  assert(!flushing_);
  flushing_ = true;
  dropping_ = std::exchange(unclaimed_, {});
  std::erase_if(dropping_, [&](const Hash128& content) { return table.keeps(content); });
  const auto finish = [this, done = std::move(done)](const Result<DiskUsage>& usage) {
    flushing_ = false;
    if (!usage) unclaimed_.merge(dropping_);
    dropping_.clear();
    done(usage);
  };
  folder_.jobs.start<Result<DiskUsage>>(
      "", false, TrimHistoryJob{{dropping_.begin(), dropping_.end()}}, finish);
}

}  // namespace syncline::core
