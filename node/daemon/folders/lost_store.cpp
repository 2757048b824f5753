#include "node/daemon/folders/lost_store.h"

#include <fmt/format.h>

#include "node/daemon/drivers/replica_driver.h"
#include "protocol/limits.h"
#include "protocol/text/native_path.h"
#include "protocol/text/text.h"
#include "storage/folder/history_files.h"
#include "storage/index/history_table.h"

namespace syncline {

static std::string store_key(FolderId folder) { return "store/" + std::to_string(folder); }

// Returns some of the oldest contents that the store should have.
static std::vector<Content> sample_history(const HistoryTable& table, std::uint64_t since_ms) {
  constexpr std::size_t kSampled = 32, kPageRows = 256, kMaxPages = 64;
  std::vector<Content> sample;
  if (table.totals().kept.empty()) return sample;
  Bytes after = age_position(since_ms);
  for (std::size_t pages = 0; pages < kMaxPages && sample.size() < kSampled; ++pages) {
    const auto rows = table.oldest(after, kPageRows);
    if (rows.empty()) break;
    after = age_position(rows.back());
    for (const HistoryRow& row : rows) {
      if (sample.size() < kSampled && row.has_bytes && table.keeps(row.record.content.hash))
        sample.push_back(row.record.content);
    }
  }
  return sample;
}

void LostStore::on_opened(Index& index, FolderId id, const std::string& path,
                          const OpenFolder& folder) {
  id_ = id;
  store_ = folder.fs->store_path();
  if (store_.empty()) store_ = path + '/' + std::string(kOwnDirectory);
  const Bytes saved = index.meta(store_key(id)).value_or("");
  Reader in(saved);
  const std::uint64_t since_ms = in.varint();
  former_store_ = in.bytes(limits::control_path_bytes);
  missing_ = sample_history(HistoryTable(index, id), since_ms);
  if (lacks_all(index, folder)) return;
  missing_.clear();
  if (former_store_ != store_) save(index, since_ms);
}

// A single file may be missing for a while: a row claims its bytes before they arrive.
bool LostStore::lacks_all(Index& index, const OpenFolder& folder) const {
  if (missing_.empty()) return false;
  const HistoryTable table(index, id_);
  const auto is_listed = [&](const Content& content) { return table.keeps(content.hash); };
  const auto is_there = [&](const Content& content) {
    return folder.folder->history().has(content.hash, content.size);
  };
  return std::ranges::any_of(missing_, is_listed) && std::ranges::none_of(missing_, is_there);
}

// The site can replace a store inside its folder with a directory full of symlinks, through which
// `cp` would write. So the command enters the store first, and then checks that it is private.
static std::string copy_command(const std::string& former, const std::string& store,
                                bool is_inside) {
  if (!is_inside || kOnWindows) return fmt::format("cp -a {}/history {}", former, store);
  return fmt::format("cd {} && test -O . -a $(stat -c %a .) = 700 && cp -a {}/history .", store,
                     former);
}

std::string LostStore::problem(Index& index, const OpenFolder& folder) const {
  if (!lacks_all(index, folder)) return {};
  const bool has_moved = !former_store_.empty() && former_store_ != store_;
  const std::string former = has_moved ? shell_word(former_store_) : "OLD-STORE";
  return fmt::format(
      "this server's old versions are missing from the history directory; copy them with `{}`, or "
      "discard them with `syncline folder resume`",
      copy_command(former, shell_word(store_), folder.fs->store_path().empty()));
}

void LostStore::give_up(Index& index) {
  if (!std::exchange(missing_, {}).empty()) save(index, current_time().wall_ms);
}

void LostStore::save(Index& index, std::uint64_t since_ms) const {
  Writer out;
  out.varint(since_ms);
  out.bytes(store_);
  index.put_meta(store_key(id_), out.data());
}

}  // namespace syncline
