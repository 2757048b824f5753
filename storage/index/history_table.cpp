#include "storage/index/history_table.h"

#include <cassert>

#include "storage/index/view.h"

namespace syncline {

static Bytes big_endian(std::uint64_t number) {
  Bytes out;
  for (int shift = 56; shift >= 0; shift -= 8) out.push_back(static_cast<char>(number >> shift));
  return out;
}

Bytes history_position(std::string_view path) { return path_key(path).append(2, '\0'); }

Bytes history_position(std::string_view path, Hlc hlc, const Dot& dot) {
  return (history_position(path) + big_endian(~hlc.value)).append(dot.actor.view()) +
         big_endian(dot.seq);
}

Bytes age_position(const HistoryRow& row) {
  return big_endian(row.stored_ms) + history_position(row.record);
}

HistoryTable::HistoryTable(Index& index, FolderId folder)
    : index_(index),
      rows_(folder_key(Table::past, folder)),
      ages_(folder_key(Table::past_by_age, folder)),
      contents_(folder_key(Table::past_content, folder)),
      totals_key_(folder_key(Table::past_totals, folder)) {
  const Bytes saved = index.view().get(totals_key_).value_or(Bytes{});
  Reader in(saved);
  totals_ = {in.varint(), in.varint()};
}

std::optional<HistoryRow> HistoryTable::decode(BytesView value) const {
  Reader in(value);
  HistoryRow row{read_past_version(in), in.varint()};
  if (in.done()) return row;
  index_.view().damaged("a past version");
  return std::nullopt;
}

std::optional<HistoryRow> HistoryTable::get(BytesView position) const {
  const auto value = index_.view().get(Bytes(rows_).append(position));
  return value ? decode(*value) : std::nullopt;
}

std::vector<HistoryRow> HistoryTable::list(std::string_view path, bool subtree, BytesView after,
                                           std::size_t limit) const {
  Bytes prefix = rows_;
  if (!subtree)
    prefix += history_position(path);
  else if (!path.empty())
    prefix += (path_key(path) + '\0').substr(0, kPathHeadBytes);
  const Bytes first = std::max(prefix, Bytes(rows_).append(after) + '\0');
  std::vector<HistoryRow> rows;
  for (const auto& item : index_.view().range(first, prefix_end(prefix), limit)) {
    if (auto row = decode(item.second)) rows.push_back(*std::move(row));
  }
  return rows;
}

std::vector<HistoryRow> HistoryTable::oldest(BytesView after, std::size_t limit) const {
  std::vector<HistoryRow> rows;
  const Bytes first = Bytes(ages_).append(after) + '\0';
  for (const auto& [key, empty] : index_.view().range(first, prefix_end(ages_), limit)) {
    const std::size_t head = std::min(key.size(), ages_.size() + sizeof(std::uint64_t));
    if (auto row = get(BytesView(key).substr(head)))
      rows.push_back(*std::move(row));
    else
      index_.view().damaged("a list of past versions");
  }
  return rows;
}

std::uint64_t HistoryTable::references(const Hash128& content) const {
  if (totals_.bytes == 0) return 0;
  const auto value = index_.view().get(Bytes(contents_).append(content.view()));
  return value ? Reader(*value).varint() : 0;
}

void HistoryTable::store(const HistoryRow& row) {
  Writer out;
  write(out, row), out.varint(row.stored_ms);
  index_.set_raw(rows_ + history_position(row.record), out.take());
  store_totals();
}

void HistoryTable::store_totals() {
  Writer out;
  out.varint(totals_.versions), out.varint(totals_.bytes);
  index_.set_raw(totals_key_, out.take());
}

void HistoryTable::insert(const HistoryRow& row) {
  assert(!row.has_bytes);
  ++totals_.versions;
  index_.set_raw(ages_ + age_position(row), Bytes());
  store(row);
}

void HistoryTable::set_has_bytes(HistoryRow& row, bool has_bytes) {
  constexpr std::uint64_t kBlockBytes = 4096;
  if (std::exchange(row.has_bytes, has_bytes) == has_bytes) return;
  const Content& content = row.record.content;
  const std::uint64_t before = references(content.hash);
  const std::uint64_t after = has_bytes ? before + 1 : before - (before > 0);
  const std::uint64_t bytes = (content.size + kBlockBytes - 1) / kBlockBytes * kBlockBytes;
  if (before == 0) totals_.bytes += bytes;
  if (after == 0) totals_.bytes -= std::min(totals_.bytes, bytes);
  Writer count;
  count.varint(after);
  index_.set_raw(Bytes(contents_).append(content.hash.view()),
                 after > 0 ? std::optional(count.take()) : std::nullopt);
  store(row);
}

void HistoryTable::erase(const HistoryRow& row) {
  assert(!row.has_bytes);
  --totals_.versions;
  index_.set_raw(ages_ + age_position(row), std::nullopt);
  index_.set_raw(rows_ + history_position(row.record), std::nullopt);
  store_totals();
}

}  // namespace syncline
