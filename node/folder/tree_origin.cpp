#include "node/folder/tree_origin.h"

#include "protocol/codec.h"
#include "protocol/rule.h"

namespace syncline {
namespace {

constexpr std::size_t kSampledFiles = 500, kSampledPagesMax = 20;
// Some file systems and archives store times in steps of one or two seconds.
constexpr std::int64_t kCoarsestTimeNs = 2'000'000'000;
// Stamps are whole milliseconds. That tells them from the times that `touch` and `cp` leave.
constexpr std::int64_t kStampStepNs = 1'000'000;
constexpr std::int64_t kLatestStampNs = INT64_MAX / 2;

std::int64_t step_after(std::int64_t ns, std::int64_t step_ns) {
  return ns + step_ns - ns % step_ns;
}

bool has_stamp(const Marker& marker) {
  const std::int64_t ns = marker.print.mtime_ns;
  return marker.is_ours && ns % kStampStepNs == 0 && ns < kLatestStampNs;
}

std::string tree_name(FolderId folder) { return "tree/" + std::to_string(folder); }
std::string oldest_name(FolderId folder) { return "marker/" + std::to_string(folder); }
std::string next_name(FolderId folder) { return "stamp/" + std::to_string(folder); }

std::int64_t load_time(const Index& index, const std::string& name) {
  const Bytes value = index.meta(name).value_or("");
  return value.empty() ? 0 : static_cast<std::int64_t>(Reader(value).u64());
}

void save_time(Index& index, const std::string& name, std::int64_t ns) {
  Writer w;
  w.u64(static_cast<std::uint64_t>(ns));
  index.put_meta(name, w.data());
}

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

// Judges a marker that has the inode which the index knows, and at least its last stamp.
std::optional<TreeOrigin> origin_by_stamp(const Marker& marker, const Stamps& known) {
  if (marker.print.mtime_ns <= known.next_ns || !marker.is_ours) return TreeOrigin::known;
  if (!has_stamp(marker)) return std::nullopt;
  return RULE(restored_index_yields, true) ? TreeOrigin::ahead : TreeOrigin::known;
}

// Returns the stamp after which no program can pass an earlier marker off as a backup's.
Result<std::int64_t> replace_marker(Index& index, FileSystem& fs, const FolderOptions& options,
                                    std::int64_t after_ns) {
  const std::int64_t written_ns = step_after(after_ns, kCoarsestTimeNs);
  const Status written = write_marker(fs, options.identity, written_ns);
  save_time(index, oldest_name(options.id), written_ns + kCoarsestTimeNs);
  if (!written && !read_marker(fs, options.identity)) return tl::unexpected(written.error());
  return written_ns + 2 * kCoarsestTimeNs;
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
  return load_time(index, oldest_name(id));
}

// Release 1.0.0 names no next stamp.
std::optional<Stamps> known_stamps(const Index& index, FolderId id) {
  const auto known = known_tree(index, id);
  if (!known || known->sync_failed) return std::nullopt;
  return Stamps{
      known->inode, known->mtime_ns,
      std::max(load_time(index, next_name(id)), step_after(known->mtime_ns, kStampStepNs))};
}

// An index that describes no tree accepts any stamp.
bool next_stamp_awaits_commit(const Index& index, FolderId id) {
  const bool describes_tree = !index.committed_meta(tree_name(id)).value_or("").empty();
  return RULE(stamp_awaits_commit,
              describes_tree && index.committed_meta(next_name(id)) != index.meta(next_name(id)));
}

bool record_stamp(Index& index, FolderId id, const Marker& marker, std::int64_t stamp_ns,
                  std::int64_t now_ns) {
  const std::int64_t shown_ns = marker.print.mtime_ns;
  const bool is_cut = shown_ns < stamp_ns && stamp_ns % kCoarsestTimeNs != 0;
  put_tree(index, id, {marker.print.inode, std::min(shown_ns, stamp_ns)});
  save_time(index, next_name(id),
            step_after(std::max(now_ns, stamp_ns), is_cut ? kCoarsestTimeNs : kStampStepNs));
  return !is_cut;
}

void skip_to_next_second(Index& index, FolderId id) {
  const auto known = known_stamps(index, id);
  if (!known || known->last_ns >= kLatestStampNs) return;
  save_time(index, next_name(id),
            std::max(known->next_ns, step_after(known->last_ns, kRsyncTimeNs)));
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
  const Stamps stamps = known_stamps(index, options.id).value();
  const std::int64_t found_ns = found->print.mtime_ns;
  if (found->print.inode == stamps.inode && found_ns >= stamps.last_ns) {
    if (const auto origin = origin_by_stamp(*found, stamps)) return *origin;
  }
  const bool is_genuine = found->is_ours && found_ns >= oldest_marker_ns(index, options.id);
  const bool is_backup = is_genuine && (found_ns <= stamps.last_ns || has_stamp(*found));
  if (!is_backup && has_only_lost_its_marker(index, fs, options.id)) return TreeOrigin::known;
  if (is_genuine) return found_ns == stamps.last_ns ? TreeOrigin::copied : TreeOrigin::old_copy;
  return fail(Error::Code::refused,
              "the marker is not the one that this server wrote, and files have changed: if you "
              "have restored a backup, run `syncline folder resume --refill`");
}

bool is_marker_intact(const Index& index, FolderId id, const Result<Marker>& found) {
  const auto known = known_tree(index, id);
  return found && found->fits && (!known || known->inode == found->print.inode);
}

Status mark_tree_known(Index& index, FileSystem& fs, const FolderOptions& options) {
  const FolderId id = options.id;
  const auto known = known_stamps(index, id);
  const auto found = read_marker(fs, options.identity);
  const bool shows_last_stamp =
      known && is_marker_intact(index, id, found) && found->print.mtime_ns == known->last_ns;
  if (shows_last_stamp && next_stamp_awaits_commit(index, id)) return {};
  std::int64_t stamp_ns = known ? known->next_ns
                                : step_after(std::max({fs.now_ns(), oldest_marker_ns(index, id),
                                                       load_time(index, next_name(id))}),
                                             kStampStepNs);
  if (found && has_stamp(*found)) stamp_ns = std::max(stamp_ns, found->print.mtime_ns);
  if (!is_marker_intact(index, id, found)) {
    const auto later = replace_marker(index, fs, options, std::max(fs.now_ns(), stamp_ns));
    if (!later) return tl::unexpected(later.error());
    stamp_ns = *later;
  } else if (!known && index.is_old_copy(id)) {
    // With its old inode the copy would seem to be ahead of an index from before the restore.
    (void)write_marker(fs, options.identity, stamp_ns);
  }
  (void)date_marker(fs, options.identity, stamp_ns);  // a full or read-only disk may refuse
  return read_marker(fs, options.identity).map([&](const Marker& marker) {
    record_stamp(index, id, marker, stamp_ns, fs.now_ns());
  });
}

void mark_tree_unsynced(Index& index, FolderId id) { put_tree(index, id, {.sync_failed = true}); }

void mark_tree_old(Index& index, FolderId id) { put_tree(index, id, {.mtime_ns = kLatestStampNs}); }

void clear_tree_mark(Index& index, FolderId id) { index.put_meta(tree_name(id), ""); }

}  // namespace syncline
