#include "node/folder/tree_origin.h"

#include "protocol/codec.h"

namespace syncline {
namespace {

constexpr std::size_t kSampledFiles = 500, kSampledPagesMax = 20;
// Some file systems and archives store times in steps of one or two seconds.
constexpr std::int64_t kCoarsestTimeNs = 2'000'000'000;

std::string tree_name(FolderId folder) { return "tree/" + std::to_string(folder); }
std::string oldest_name(FolderId folder) { return "marker/" + std::to_string(folder); }

// What the index remembers of the folder's marker.
struct KnownTree {
  std::uint64_t inode = 0;
  std::int64_t mtime_ns = 0;
  bool sync_failed = false;  // then the other fields mean nothing
};

std::optional<KnownTree> known_tree(const Index& index, FolderId folder) {
  const auto value = index.meta(tree_name(folder));
  if (!value || value->empty()) return std::nullopt;
  Reader r(*value);
  const KnownTree tree{r.u64(), static_cast<std::int64_t>(r.u64()), r.u8() != 0};
  return r.done() ? std::optional(tree) : std::nullopt;
}

void put_tree(Index& index, FolderId folder, const KnownTree& tree) {
  Writer w;
  w.u64(tree.inode), w.u64(static_cast<std::uint64_t>(tree.mtime_ns)), w.u8(tree.sync_failed);
  index.put_meta(tree_name(folder), w.data());
}

// A job that removes the marker leaves the other files as they are. A restore does not.
bool has_only_lost_its_marker(const Index& index, FileSystem& fs, FolderId id) {
  const FileSample files = sample_files(index, fs, id);
  if (files.known == 0) return fs.stat(kOwnDirectory).has_value();
  return 2 * files.untouched > files.present && files.older == 0;
}

}  // namespace

FileSample sample_files(const Index& index, FileSystem& fs, FolderId id) {
  FileSample sample;
  std::string after;
  for (std::size_t pages = 0; pages < kSampledPagesMax && sample.present < kSampledFiles; ++pages) {
    const auto page = index.below(id, "", after, kSampledFiles);
    if (page.empty()) break;
    after = page.back().first;
    for (const auto& [path, entry] : page) {
      if (!entry.disk || entry.disk->state.content.kind != Kind::file) continue;
      const Fingerprint& known = entry.disk->state.print;
      ++sample.known;
      const auto stat = fs.stat(path);
      if (!stat) continue;
      const Fingerprint& found = stat->print;
      ++sample.present;
      sample.same_inode += found.inode == known.inode && found.size == known.size;
      sample.untouched += known.fits(found);
      sample.older += found.mtime_ns < known.mtime_ns;
    }
  }
  return sample;
}

std::int64_t oldest_marker_ns(const Index& index, FolderId id) {
  const Bytes value = index.meta(oldest_name(id)).value_or("");
  return value.empty() ? 0 : static_cast<std::int64_t>(Reader(value).u64());
}

Result<TreeOrigin> tree_origin(const Index& index, FileSystem& fs, const FolderOptions& options) {
  const auto known = known_tree(index, options.id);
  const auto found = read_marker(fs, options.identity);
  if (!found) {
    const bool is_lost =
        found.error().code == Error::Code::not_found && known && !known->sync_failed;
    if (is_lost && has_only_lost_its_marker(index, fs, options.id)) return TreeOrigin::known;
    return tl::unexpected(found.error());
  }
  if (!known) return TreeOrigin::known;
  if (known->sync_failed) return TreeOrigin::unsynced;
  // A loss of power may have taken the marker's latest mtime. But the oldest is restore_marker()'s:
  // on a new disk, the new marker may well have the inode number of the old one.
  const std::int64_t oldest_ns = oldest_marker_ns(index, options.id);
  const bool is_older = found->print.mtime_ns < known->mtime_ns &&
                        (found->print.mtime_ns == oldest_ns || !index.is_recovering(options.id));
  if (found->print.inode == known->inode && !is_older) return TreeOrigin::known;
  const bool is_genuine = found->is_ours && found->print.mtime_ns >= oldest_ns;
  // A newer marker may be one that the node wrote just before a crash.
  const bool is_backup = is_genuine && found->print.mtime_ns <= known->mtime_ns;
  if (!is_backup && has_only_lost_its_marker(index, fs, options.id)) return TreeOrigin::known;
  if (is_genuine) return TreeOrigin::replaced;
  return fail(Error::Code::refused,
              "the marker is not the one that this server wrote, and files have changed: if you "
              "have restored a backup, run `syncline folder resume --refill`");
}

bool is_marker_intact(const Index& index, FolderId id, const Result<Marker>& found) {
  const auto known = known_tree(index, id);
  return found && found->fits && (!known || known->inode == found->print.inode);
}

// The marker changes before the index does: a marker younger than the index knows is no copy.
Status mark_tree_known(Index& index, FileSystem& fs, const FolderOptions& options) {
  const auto known = known_tree(index, options.id);
  std::int64_t mtime_ns = std::max(
      {fs.now_ns(), known.value_or(KnownTree{}).mtime_ns, oldest_marker_ns(index, options.id)});
  const auto next_time = [&] { return mtime_ns += kCoarsestTimeNs - mtime_ns % kCoarsestTimeNs; };
  if (!is_marker_intact(index, options.id, read_marker(fs, options.identity))) {
    // An application may have put the last marker aside. It must never pass for a backup's.
    const Status written = write_marker(fs, options.identity, next_time());
    Writer w;
    w.u64(static_cast<std::uint64_t>(next_time()));
    index.put_meta(oldest_name(options.id), w.data());
    if (!written && !read_marker(fs, options.identity)) return written;
  }
  (void)date_marker(fs, options.identity, next_time());  // a full or read-only disk may refuse
  return read_marker(fs, options.identity).map([&](const Marker& marker) {
    put_tree(index, options.id, {marker.print.inode, std::min(marker.print.mtime_ns, mtime_ns)});
  });
}

void mark_tree_unsynced(Index& index, FolderId id) { put_tree(index, id, {.sync_failed = true}); }

void clear_tree_mark(Index& index, FolderId id) { index.put_meta(tree_name(id), ""); }

}  // namespace syncline
