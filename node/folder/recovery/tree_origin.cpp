#include "node/folder/recovery/tree_origin.h"

#include <fmt/format.h>

#include <utility>

#include "node/folder/recovery/failed_sync.h"
#include "protocol/rule.h"
#include "protocol/text/text.h"
#include "storage/disk/attributes.h"
#include "storage/disk/root_access.h"

namespace syncline {
namespace {

constexpr std::size_t kComparedAtOnce = 500;
// The comparison gives up if this many files are missing and none was found. It must stay cheap,
// because it is repeated every few seconds while a disk is not mounted.
constexpr std::size_t kMaxMissingFilesCompared = 10'000;

std::string unverified_name(FolderId folder) { return "doubt/" + std::to_string(folder); }

// How the files that the index knows look on the disk now.
struct FileCounts {
  std::size_t known = 0, present = 0;
  std::size_t untouched = 0;            // unchanged, except perhaps for owner and mode
  std::size_t older = 0;                // their mtime is earlier than the one in the index
  std::uint64_t newest_missing_ms = 0;  // the latest date of a missing file's version
};

// `were_times_cut` says that a backup program may have cut the files' mtimes to whole seconds.
FileCounts compare_files(const Index& index, FileSystem& fs, FolderId id,
                         bool were_times_cut = false) {
  FileCounts files;
  for (std::string after; files.present > 0 || files.known < kMaxMissingFilesCompared;) {
    const auto page = index.below(id, "", after, kComparedAtOnce);
    if (page.empty()) break;
    after = page.back().first;
    for (const auto& [path, entry] : page) {
      if (!entry.disk || entry.disk->state.content.kind != Kind::file) continue;
      const Fingerprint& known = entry.disk->state.fingerprint;
      ++files.known;
      auto stat = fs.stat(path);
      if (!stat) {
        files.newest_missing_ms = std::max(files.newest_missing_ms, entry.disk->hlc.ms());
        continue;
      }
      if (were_times_cut && stat->fingerprint.mtime_ns == whole_seconds_of(known.mtime_ns))
        stat->fingerprint.mtime_ns = known.mtime_ns;
      ++files.present;
      files.untouched += known.same_but_for_ctime(stat->fingerprint);
      files.older += stat->fingerprint.mtime_ns < known.mtime_ns && !entry.pending();
    }
  }
  return files;
}

// Judges by the files when the marker file is missing or was touched. A cleanup job that does this
// leaves most files as they are, and makes none older; anything else may be a restore. Missing
// files are fetched again instead of being deleted everywhere, because a backup without a marker
// would lack the latest uploads in just the same way. The exception is a marker whose mtime a
// backup program has only cut to whole seconds. It still shows how old the tree is, and even a
// backup of that age would have every file that was written before. So if only such files are
// missing, they were deleted.
Result<TreeOrigin> origin_by_files(const Index& index, FileSystem& fs, FolderId id,
                                   const Result<Marker>& found, bool were_times_cut) {
  const FileCounts files = compare_files(index, fs, id, were_times_cut);
  if (files.known == 0 && fs.stat(kOwnDirectory)) return TreeOrigin::known;
  if (files.present == 0 && !found) return std::unexpected(found.error());
  if (files.older > 0 || 2 * files.untouched <= files.known) return TreeOrigin::unverified;
  // After a stop, the marker can be up to kRsyncTime ahead of the clock.
  const bool were_deleted =
      RULE(file_older_than_marker_was_deleted,
           were_times_cut && std::cmp_less(files.newest_missing_ms + to_ms(kRsyncTime),
                                           found->fingerprint.mtime_ns / 1'000'000));
  return files.present == files.known || were_deleted ? TreeOrigin::known : TreeOrigin::copied;
}

// Judges a marker that has another inode than the index expects. That need not mean a copy: the
// node itself replaces the marker after `chown -R` or `git clean`, and may have died before
// recording it.
TreeOrigin origin_by_other_marker(const Index& index, FileSystem& fs, FolderId id,
                                  const Marker& marker, const Generations& known) {
  if (marker.has_foreign_owner) return TreeOrigin::unverified;
  // `syncline folder refill`, which removes untrusted files and fetches them again, writes a new
  // marker, too, and a power loss can make the index forget that. The folder must then count as an
  // outdated copy, or the files that the refill has yet to fetch would be deleted on all servers.
  if (marker.fingerprint.mtime_ns > known.next_ns) {
    if (!index.is_recovering(id)) return TreeOrigin::unverified;
    return RULE(forgotten_refill_goes_on, true) ? TreeOrigin::old_copy : TreeOrigin::ahead;
  }
  const FileCounts files = compare_files(index, fs, id);
  return 2 * files.untouched < files.known ? TreeOrigin::copied : TreeOrigin::known;
}

Result<TreeOrigin> origin_of_known_tree(const Index& index, FileSystem& fs, FolderId id,
                                        const Result<Marker>& found) {
  const Generations known = known_generations(index, id).value();
  // A restore of a backup from the same second looks alike, so the files have to confirm this.
  if (found && is_reset_by_backup(*found, known) && !index.meta(unverified_name(id)))
    return origin_by_files(index, fs, id, found, true);
  if (found && found->fingerprint.mtime_ns < known.last_ns) return TreeOrigin::unverified;
  const bool is_same_file = found && found->fingerprint.inode == known.inode;
  const bool is_current = found && found->fingerprint.mtime_ns <= known.next_ns;
  if (is_same_file && is_current) return TreeOrigin::known;
  if (index.meta(unverified_name(id))) return TreeOrigin::unverified;
  if (!found || !(is_current || has_generation(*found)))
    return origin_by_files(index, fs, id, found, false);
  if (!is_same_file) return origin_by_other_marker(index, fs, id, *found, known);
  // It is the node's own marker, but newer than the index expects. So the index has gone back in
  // time, and the files that it does not know must not be published as new edits.
  return RULE(restored_index_yields, true) ? TreeOrigin::ahead : TreeOrigin::known;
}

// True if the directory has the folder's marker, or else its owner and mode. The mount point of a
// missing disk usually has neither.
bool looks_like_the_folder(const Index& index, FileSystem& fs, const FolderOptions& options,
                           const Result<Marker>& found) {
  constexpr std::uint32_t kWritableByOthers = 0022;
  if (!options.check_path()) return false;
  if (found) return true;
  const auto root = fs.stat("");
  const auto known = index.get(options.id, kRootPath);
  return root && known && known->disk && has_attributes(*root, known->disk->state) &&
         (!fs.can_set_owner() || !fs.is_own(*root) || (root->mode & kWritableByOthers) != 0);
}

void set_unverified(Index& index, FolderId id, bool is_unverified) {
  if (index.meta(unverified_name(id)).has_value() == is_unverified) return;
  if (is_unverified)
    index.put_meta(unverified_name(id), "1");
  else
    index.drop_meta(unverified_name(id));
}

}  // namespace

Result<TreeOrigin> tree_origin(Index& index, FileSystem& fs, const FolderOptions& options) {
  if (const Status usable = check_mounted_again(index, options.id, fs); !usable)
    return std::unexpected(usable.error());
  const TreeMark mark = tree_mark(index, options.id);
  const auto found = read_marker(fs, options.identity);
  if (!found && (mark != TreeMark::known || found.error().code != Error::Code::not_found))
    return std::unexpected(found.error());
  Result<TreeOrigin> origin = TreeOrigin::known;
  if (mark == TreeMark::old || mark == TreeMark::unsynced) origin = TreeOrigin::old_copy;
  if (mark == TreeMark::known) origin = origin_of_known_tree(index, fs, options.id, found);
  // A folder of session files does not stop to ask an administrator. The cluster's files win,
  // because those are the sessions that users are logged in to.
  if ((!origin || origin == TreeOrigin::unverified) && options.is_disposable() &&
      looks_like_the_folder(index, fs, options, found))
    origin = TreeOrigin::old_copy;
  set_unverified(index, options.id, origin == TreeOrigin::unverified);
  return origin;
}

// True if the file may be shorter than its version because the copy failed, and not because of an
// edit. Such a file has an mtime from between the copy's start and its end. The end is unknown if
// `cp` was killed, but the file's size is then a multiple of a sector, which is rare after an edit.
static bool may_be_cut_short(const FileStat& found, const Content& version, std::int64_t begun_ns,
                             std::int64_t ended_ns) {
  constexpr std::uint64_t kSectorBytes = 512;
  const Fingerprint& file = found.fingerprint;
  return found.type == FileType::file && file.size < version.size && file.mtime_ns >= begun_ns &&
         (file.mtime_ns <= ended_ns || file.size % kSectorBytes == 0);
}

CopyLookup copy_lookup(TreeOrigin origin, std::shared_ptr<FileSystem> fs) {
  if (origin != TreeOrigin::copied) return {};
  // A copy begins by creating its top directory, and ends by setting that directory's attributes.
  // So the directory's birth time and ctime enclose the copy.
  const std::int64_t begun_ns = describe_root(*fs).value_or(RootDirectory{}).birth_ns;
  const auto root = fs->stat("");
  const std::int64_t ended_ns = root ? root->fingerprint.ctime_ns : INT64_MAX;
  return
      [disk = std::move(fs), begun_ns, ended_ns](const std::string& path, const Content& version) {
        const auto found = disk->stat(path == kRootPath ? "" : path);
        return found && found->type != FileType::other && content_of(*found).kind == version.kind &&
               !may_be_cut_short(*found, version, begun_ns, ended_ns);
      };
}

Status settle_origin(Index& index, FileSystem& fs, const FolderOptions& options, WhoIsRight who) {
  // If the system has no mount ids, trust the administrator to have mounted the disk again.
  if (const Status usable = check_mounted_again(index, options.id, fs);
      !usable && !fs.mount_id().empty())
    return usable;
  return create_marker(fs, options.identity).transform([&] {
    set_tree_mark(index, options.id, who == WhoIsRight::cluster ? TreeMark::old : TreeMark::none);
  });
}

Status check_old_copy_is_open(const Index& index, const FolderOptions& options,
                              const std::vector<ScanProblem>& problems) {
  for (const ScanProblem& problem : problems) {
    if (problem.kind != ProblemKind::private_directory || !index.is_old_copy(options.id) ||
        !index.has_live_child(options.id, problem.path))
      continue;
    return fail(
        Error::Code::refused,
        fmt::format(
            "only root may enter the directory {}, in which the other servers have files; if you "
            "have checked that it is the site's own, restored without its owner, give it and its "
            "files to the site's user; otherwise move it out of the folder, because a hacked site "
            "may have put it there; then run `syncline folder resume {}`",
            printable(options.shown(problem.path)), shell_word(options.name)));
  }
  return {};
}

std::string origin_question(const FolderOptions& options) {
  return fmt::format(
      "a backup or another copy was put into this folder; if the cluster is right, run `{0} "
      "--restored`; if this folder is right, and should be replicated to all servers, run `{0} "
      "--accept-changes`",
      "syncline folder resume " + shell_word(options.name));
}

}  // namespace syncline
