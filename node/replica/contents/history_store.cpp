#include "node/replica/contents/history_store.h"

#include <cassert>

namespace syncline::core {

bool HistoryStore::claim(const std::string& path, const OnDisk& disk) {
  if (table.totals().versions == 0) return false;
  auto row = table.get(history_position(path, disk.hlc, disk.dot));
  if (!row || !same_bytes(row->record.content, disk.state.content)) return false;
  table.set_has_bytes(*row, true);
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
    dropping_.clear();
    done(usage);
  };
  folder_.jobs.start<Result<DiskUsage>>(
      "", false, TrimHistoryJob{{dropping_.begin(), dropping_.end()}}, finish);
}

}  // namespace syncline::core
