#include "node/folder/recovery/generations.h"

#include "protocol/check.h"
#include "protocol/codec.h"
#include "protocol/rule.h"

namespace syncline {
namespace {

// Some file systems and archive formats store times in steps of one or two seconds.
constexpr std::chrono::seconds kCoarsestTime{2};
constexpr std::chrono::milliseconds kGenerationStep{1};
// How long a backup program may take from reading the marker's times to setting them again.
constexpr std::chrono::milliseconds kLongestBackupRead{250};
constexpr std::int64_t kLatestGenerationNs = INT64_MAX / 2;

std::int64_t step_after(std::int64_t ns, std::int64_t step_ns) {
  return ns + step_ns - ns % step_ns;
}

std::string tree_name(FolderId folder) { return "tree/" + std::to_string(folder); }
std::string next_name(FolderId folder) { return "stamp/" + std::to_string(folder); }

// Returns the next generation, or 0 if none is stored.
std::int64_t load_next(const Index& index, FolderId folder) {
  const Bytes value = index.meta(next_name(folder)).value_or("");
  return value.empty() ? 0 : static_cast<std::int64_t>(Reader(value).u64());
}

void save_next(Index& index, FolderId folder, std::int64_t ns) {
  Writer w;
  w.u64(static_cast<std::uint64_t>(ns));
  index.put_meta(next_name(folder), w.data());
}

// The stored form of a TreeMark, with the inode and the mtime of the folder's marker file.
struct KnownTree {
  std::uint64_t inode = 0;
  std::int64_t mtime_ns = 0;
  bool sync_failed = false;  // if set, the other fields mean nothing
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

// Returns the generation (the mtime) to give to the marker. That is the next one if the index has
// committed it, and otherwise the last one again. An index that is new or outdated never dates the
// marker back, because earlier backups must remain older than the folder.
std::int64_t date_for_marker(const Index& index, FolderId id, const Result<Marker>& found,
                             std::int64_t now_ns) {
  const std::int64_t shown_ns = found && has_generation(*found) ? found->fingerprint.mtime_ns : 0;
  const auto known = known_generations(index, id);
  if (!known)
    return std::max(shown_ns,
                    step_after(std::max(now_ns, load_next(index, id)), to_ns(kGenerationStep)));
  const auto generation = CommittedGeneration::take(index, id);
  return std::max(generation ? generation->ns() : known->last_ns,
                  index.is_recovering(id) ? shown_ns : 0);
}

}  // namespace

TreeMark tree_mark(const Index& index, FolderId id) {
  const auto known = known_tree(index, id);
  if (!known) return TreeMark::none;
  if (known->sync_failed) return TreeMark::unsynced;
  return known->inode == 0 && known->mtime_ns == kLatestGenerationNs ? TreeMark::old
                                                                     : TreeMark::known;
}

void set_tree_mark(Index& index, FolderId id, TreeMark mark) {
  CHECK(mark != TreeMark::known);
  if (mark == TreeMark::none) index.put_meta(tree_name(id), "");
  if (mark == TreeMark::old) put_tree(index, id, {.mtime_ns = kLatestGenerationNs});
  if (mark == TreeMark::unsynced) put_tree(index, id, {.sync_failed = true});
}

std::optional<Generations> known_generations(const Index& index, FolderId id) {
  if (tree_mark(index, id) != TreeMark::known) return std::nullopt;
  const KnownTree known = known_tree(index, id).value();
  return Generations{
      known.inode, known.mtime_ns,
      std::max(load_next(index, id), step_after(known.mtime_ns, to_ns(kGenerationStep)))};
}

bool has_generation(const Marker& marker) {
  return marker.fingerprint.mtime_ns % to_ns(kGenerationStep) == 0 &&
         marker.fingerprint.mtime_ns < kLatestGenerationNs;
}

std::int64_t whole_seconds_of(std::int64_t ns) { return ns - ns % to_ns(std::chrono::seconds(1)); }

// A backup program sets the mtime back to what it has read a moment before, so that mtime was
// current just before the marker's ctime. A restore sets one that had been outdated for long, and a
// reverted snapshot has a ctime from before the last generation.
bool is_reset_by_backup(const Marker& marker, const Generations& known) {
  const Fingerprint& found = marker.fingerprint;
  if (found.inode != known.inode || found.mtime_ns >= known.last_ns ||
      found.ctime_ns < known.last_ns)
    return false;
  // On a busy site, the generation may advance while the program reads the marker.
  const std::int64_t seen_ns = std::min(known.last_ns, found.ctime_ns - to_ns(kLongestBackupRead));
  return found.mtime_ns >= seen_ns || (found.mtime_ns == whole_seconds_of(found.mtime_ns) &&
                                       found.mtime_ns >= whole_seconds_of(seen_ns));
}

std::optional<CommittedGeneration> CommittedGeneration::take(const Index& index, FolderId id) {
  const auto known = known_generations(index, id);
  if (!known) return std::nullopt;
  const bool describes_tree = !index.committed_meta(tree_name(id)).value_or("").empty();
  // If the marker got an uncommitted generation and the node were killed, the folder would seem
  // newer than the index. That cannot happen while the committed index knows no marker at all.
  if (RULE(generation_awaits_commit,
           describes_tree && index.committed_meta(next_name(id)) != index.meta(next_name(id))))
    return std::nullopt;
  CHECK(known->last_ns < known->next_ns);
  return CommittedGeneration(*known);
}

// The check and the write happen under one lock, so that a delayed worker cannot overwrite a later
// generation that the loop thread has written meanwhile.
Result<Marker> advance_marker(FileSystem& fs, const FolderOptions& options,
                              const CommittedGeneration& generation) {
  const std::lock_guard lock(*options.marker_mutex);
  const auto found = read_marker(fs, options.identity);
  if (!found) return found;
  const Fingerprint& fingerprint = found->fingerprint;
  if (fingerprint.inode != generation.before().inode ||
      fingerprint.mtime_ns < generation.before().last_ns ||
      (fingerprint.mtime_ns > generation.ns() && has_generation(*found)))
    return fail(Error::Code::exists, "another marker");
  return set_marker_mtime(fs, options.identity, generation.ns()).and_then([&] {
    return read_marker(fs, options.identity);
  });
}

bool record_generation(Index& index, FolderId id, const Marker& marker, std::int64_t generation_ns,
                       std::int64_t now_ns) {
  const std::int64_t shown_ns = marker.fingerprint.mtime_ns;
  const bool is_cut = shown_ns < generation_ns && generation_ns % to_ns(kCoarsestTime) != 0;
  put_tree(index, id, {marker.fingerprint.inode, std::min(shown_ns, generation_ns)});
  const std::int64_t next_ns = step_after(std::max(now_ns, generation_ns),
                                          is_cut ? to_ns(kCoarsestTime) : to_ns(kGenerationStep));
  CHECK(next_ns > generation_ns);
  save_next(index, id, next_ns);
  return !is_cut;
}

// Rounds up to a whole second, which also survives a copy by tar, although that drops fractions.
void skip_to_next_second(Index& index, FolderId id) {
  if (const auto known = known_generations(index, id))
    save_next(index, id, step_after(known->next_ns - 1, to_ns(kRsyncTime)));
}

bool is_marker_intact(const Index& index, FolderId id, const Result<Marker>& found) {
  const auto known = known_tree(index, id);
  return found && found->fits && (!known || known->inode == found->fingerprint.inode);
}

Status mark_tree_known(Index& index, FileSystem& fs, const FolderOptions& options) {
  const std::lock_guard lock(*options.marker_mutex);
  const FolderId id = options.id;
  const auto known = known_generations(index, id);
  const auto found = read_marker(fs, options.identity);
  const std::int64_t generation_ns = date_for_marker(index, id, found, fs.now_ns());
  CHECK(!known || generation_ns >= known->last_ns);
  const bool is_intact = is_marker_intact(index, id, found);
  if (is_intact && known && generation_ns == known->last_ns &&
      found->fingerprint.mtime_ns == generation_ns)
    return {};
  // A restored folder gets a new marker file, too. If it kept the old inode, and the index then
  // went back to before the restore, the folder would be mistaken for a newer state of the same
  // tree.
  if (!is_intact || (!known && index.is_old_copy(id))) {
    const Status written = write_marker(fs, options.identity, generation_ns);
    if (!written && !read_marker(fs, options.identity)) return written;
  }
  (void)set_marker_mtime(fs, options.identity,
                         generation_ns);  // a full or read-only disk may refuse
  return read_marker(fs, options.identity).transform([&](const Marker& marker) {
    record_generation(index, id, marker, generation_ns, fs.now_ns());
  });
}

}  // namespace syncline
