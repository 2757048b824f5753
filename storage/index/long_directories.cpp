#include "storage/index/long_directories.h"

#include "protocol/ignore.h"
#include "protocol/subtree.h"

namespace syncline {

// Fewer entries are counted again for each question, so that memory is not spent on every file
// whose own name makes its path long.
constexpr std::size_t kCrowdedHeadEntries = 16;

static Bytes key_after_head(std::string_view path) { return path_key(path).substr(kPathHeadBytes); }

void LongDirectories::add(Counts& counts, std::string_view path, const PathEntry& entry, int sign) {
  if (!entry.live && !entry.disk) return;
  const bool is_live =
      entry.live && entry.live->content.kind != Kind::deleted && !is_own_path(path);
  const bool is_on_disk = entry.disk && entry.disk->state.present();
  for (auto above = parent_path(path); is_long(above); above = parent_path(above)) {
    const auto at = counts.try_emplace(key_after_head(above)).first;
    Below& below = at->second;
    below.entries += sign;
    below.live += is_live ? sign : 0;
    below.on_disk += is_on_disk ? sign : 0;
    if (below.entries == 0) counts.erase(at);
  }
}

LongDirectories::Below LongDirectories::below(const IndexView& view, FolderId folder,
                                              std::string_view directory) {
  const auto [head, is_new] =
      heads_.try_emplace({folder, Bytes(directory.substr(0, kPathHeadBytes))});
  Counts& counts = head->second;
  std::size_t entries = 0;
  if (is_new) {
    view.for_each_with_head(folder, directory, [&](const NamedEntry& named) {
      add(counts, named.path, named.entry, 1);
      ++entries;
    });
  }
  const auto found = counts.find(key_after_head(directory));
  const Below result = found == counts.end() ? Below{} : found->second;
  if (is_new && entries < kCrowdedHeadEntries) heads_.erase(head);
  return result;
}

void LongDirectories::on_entry(FolderId folder, std::string_view path, const PathEntry& was,
                               const PathEntry& is) {
  if (!is_long(path)) return;
  const auto head = heads_.find({folder, Bytes(path.substr(0, kPathHeadBytes))});
  if (head == heads_.end()) return;
  add(head->second, path, was, -1);
  add(head->second, path, is, 1);
}

}  // namespace syncline
