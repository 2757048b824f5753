#include "node/folder/stamps.h"

#include "protocol/check.h"
#include "protocol/codec.h"
#include "protocol/rule.h"

namespace syncline {
namespace {

// Some file systems and archives store times in steps of one or two seconds.
constexpr std::chrono::seconds kCoarsestTime{2};
constexpr std::chrono::milliseconds kStampStep{1};
constexpr std::int64_t kLatestStampNs = INT64_MAX / 2;

std::int64_t step_after(std::int64_t ns, std::int64_t step_ns) {
  return ns + step_ns - ns % step_ns;
}

std::string tree_name(FolderId folder) { return "tree/" + std::to_string(folder); }
std::string next_name(FolderId folder) { return "stamp/" + std::to_string(folder); }

// Release 1.0.0 names no next stamp.
std::int64_t load_next(const Index& index, FolderId folder) {
  const Bytes value = index.meta(next_name(folder)).value_or("");
  return value.empty() ? 0 : static_cast<std::int64_t>(Reader(value).u64());
}

void save_next(Index& index, FolderId folder, std::int64_t ns) {
  Writer w;
  w.u64(static_cast<std::uint64_t>(ns));
  index.put_meta(next_name(folder), w.data());
}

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
  w.u64(tree.inode);
  w.u64(static_cast<std::uint64_t>(tree.mtime_ns));
  w.u8(tree.sync_failed);
  index.put_meta(tree_name(folder), w.data());
}

// While no new stamp is committed, the marker gets its last one again. An index that is new, or
// behind, goes on from the marker's stamp: earlier backups must stay older.
std::int64_t date_for_marker(const Index& index, FolderId id, const Result<Marker>& found,
                             std::int64_t now_ns) {
  const std::int64_t shown_ns = found && has_stamp(*found) ? found->fingerprint.mtime_ns : 0;
  const auto known = known_stamps(index, id);
  if (!known)
    return std::max(shown_ns,
                    step_after(std::max(now_ns, load_next(index, id)), to_ns(kStampStep)));
  const auto stamp = CommittedStamp::take(index, id);
  return std::max(stamp ? stamp->ns() : known->last_ns, index.is_recovering(id) ? shown_ns : 0);
}

}  // namespace

TreeMark tree_mark(const Index& index, FolderId id) {
  const auto known = known_tree(index, id);
  if (!known) return TreeMark::none;
  if (known->sync_failed) return TreeMark::unsynced;
  return known->inode == 0 && known->mtime_ns == kLatestStampNs ? TreeMark::old : TreeMark::stamped;
}

void set_tree_mark(Index& index, FolderId id, TreeMark mark) {
  CHECK(mark != TreeMark::stamped);
  if (mark == TreeMark::none) index.put_meta(tree_name(id), "");
  if (mark == TreeMark::old) put_tree(index, id, {.mtime_ns = kLatestStampNs});
  if (mark == TreeMark::unsynced) put_tree(index, id, {.sync_failed = true});
}

std::optional<Stamps> known_stamps(const Index& index, FolderId id) {
  if (tree_mark(index, id) != TreeMark::stamped) return std::nullopt;
  const KnownTree known = known_tree(index, id).value();
  return Stamps{known.inode, known.mtime_ns,
                std::max(load_next(index, id), step_after(known.mtime_ns, to_ns(kStampStep)))};
}

bool has_stamp(const Marker& marker) {
  return marker.fingerprint.mtime_ns % to_ns(kStampStep) == 0 &&
         marker.fingerprint.mtime_ns < kLatestStampNs;
}

// An index that describes no tree accepts any stamp.
std::optional<CommittedStamp> CommittedStamp::take(const Index& index, FolderId id) {
  const auto known = known_stamps(index, id);
  if (!known) return std::nullopt;
  const bool describes_tree = !index.committed_meta(tree_name(id)).value_or("").empty();
  if (RULE(stamp_awaits_commit,
           describes_tree && index.committed_meta(next_name(id)) != index.meta(next_name(id))))
    return std::nullopt;
  CHECK(known->last_ns < known->next_ns);
  return CommittedStamp(*known);
}

// A late worker must not date the marker back, behind a stamp that the loop has made meanwhile.
Result<Marker> stamp_marker(FileSystem& fs, const FolderOptions& options,
                            const CommittedStamp& stamp) {
  const std::lock_guard lock(*options.marker_mutex);
  const auto found = read_marker(fs, options.identity);
  if (!found) return found;
  const Fingerprint& fingerprint = found->fingerprint;
  if (fingerprint.inode != stamp.before().inode || fingerprint.mtime_ns < stamp.before().last_ns ||
      (fingerprint.mtime_ns > stamp.ns() && has_stamp(*found)))
    return fail(Error::Code::exists, "another marker");
  return date_marker(fs, options.identity, stamp.ns()).and_then([&] {
    return read_marker(fs, options.identity);
  });
}

bool record_stamp(Index& index, FolderId id, const Marker& marker, std::int64_t stamp_ns,
                  std::int64_t now_ns) {
  const std::int64_t shown_ns = marker.fingerprint.mtime_ns;
  const bool is_cut = shown_ns < stamp_ns && stamp_ns % to_ns(kCoarsestTime) != 0;
  put_tree(index, id, {marker.fingerprint.inode, std::min(shown_ns, stamp_ns)});
  const std::int64_t next_ns =
      step_after(std::max(now_ns, stamp_ns), is_cut ? to_ns(kCoarsestTime) : to_ns(kStampStep));
  CHECK(next_ns > stamp_ns);
  save_next(index, id, next_ns);
  return !is_cut;
}

// A whole second also survives a copy by tar, which drops fractions.
void skip_to_next_second(Index& index, FolderId id) {
  if (const auto known = known_stamps(index, id))
    save_next(index, id, step_after(known->next_ns - 1, to_ns(kRsyncTime)));
}

bool is_marker_intact(const Index& index, FolderId id, const Result<Marker>& found) {
  const auto known = known_tree(index, id);
  return found && found->fits && (!known || known->inode == found->fingerprint.inode);
}

Status mark_tree_known(Index& index, FileSystem& fs, const FolderOptions& options) {
  const std::lock_guard lock(*options.marker_mutex);
  const FolderId id = options.id;
  const auto known = known_stamps(index, id);
  const auto found = read_marker(fs, options.identity);
  const std::int64_t stamp_ns = date_for_marker(index, id, found, fs.now_ns());
  CHECK(!known || stamp_ns >= known->last_ns);
  const bool is_intact = is_marker_intact(index, id, found);
  if (is_intact && known && stamp_ns == known->last_ns && found->fingerprint.mtime_ns == stamp_ns)
    return {};
  // With its old inode an old copy would seem to be ahead of an index from before the restore.
  if (!is_intact || (!known && index.is_old_copy(id))) {
    const Status written = write_marker(fs, options.identity, stamp_ns);
    if (!written && !read_marker(fs, options.identity)) return written;
  }
  (void)date_marker(fs, options.identity, stamp_ns);  // a full or read-only disk may refuse
  return read_marker(fs, options.identity).map([&](const Marker& marker) {
    record_stamp(index, id, marker, stamp_ns, fs.now_ns());
  });
}

}  // namespace syncline
