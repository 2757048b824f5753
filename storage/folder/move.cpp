// Applies a rename by moving the existing file or directory, whatever its size.
#include <map>
#include <utility>

#include "storage/folder/apply.h"
#include "storage/folder/hash.h"

namespace syncline {

// Moves the file from its old path into the node's private directory staging/, under a name that
// the cleanup after a crash understands. If an application opens it for writing before it is
// visible again, it is moved back.
bool PathWriter::take_file(Built& built) {
  // Check the new path first, so that the file is not moved away and back for nothing.
  if (folder_.fs.stat(request_.path)) return give_up(Outcome::changed);
  set(Outcome::no_content);
  auto opened = folder_.fs.open(request_.moved()->path);
  if (!opened || (*opened)->guard(File::Purpose::change) != false) return false;
  const auto stat = (*opened)->stat();
  const bool known = stat && request_.moved()->disk.fingerprint.is_exact() &&
                     is_as_expected(*stat, request_.moved()->disk, false);
  if (!known || stat->links != 1 || request_.moved()->disk.content != request_.content)
    return false;
  const std::string at = swap_name(stat->fingerprint.inode);
  if (!folder_.fs.rename_new(request_.moved()->path, at)) return false;
  built.at = at;
  built.file = *std::move(opened);
  built.was_taken = true;
  built.local = request_.moved()->disk.local;
  const auto old_stat = folder_.fs.stat(at);
  return old_stat && old_stat->fingerprint.inode ==
                         stat->fingerprint.inode;  // false if it was replaced meanwhile
}

// Moves the file back to its old path after a failed rename.
void PathWriter::give_back(Built& built) {
  const std::string at = std::exchange(built.at, {});
  folder_.fs.relabel(at, built.fingerprint.inode, built.former_label);
  if (folder_.fs.rename_new(at, request_.moved()->path)) return note_given_back(built);
  // Another entry has taken the old path. RetiredFiles deletes the file, or saves it if it was
  // changed.
  folder_.retired.add(
      {at, request_.moved()->path, request_.moved()->disk.content.hash, {}, {}, false, 0, false});
}

// Moving the file away and back has changed its ctime. Report the new fingerprint (inode, size and
// timestamps), so that the file need not be hashed again.
void PathWriter::note_given_back(const Built& built) {
  // finish_file() closes our handle once it has checked that no application has opened the file for
  // writing. If we still have the handle, the contents may have changed, so report nothing.
  if (built.file) return;
  const auto now = folder_.fs.stat(request_.moved()->path);
  if (!now || now->fingerprint.ctime_ns == now->fingerprint.mtime_ns) return;
  if (built.fingerprint.same_but_for_ctime(now->fingerprint)) out_.given_back = now->fingerprint;
}

// Leaves out the label's first field, which only tells which SELinux user has made the directory.
static Bytes label_without_user(FileSystem& fs, std::string_view path) {
  Bytes label = fs.label_at(path).value_or("");
  return label.erase(0, label.find(':'));
}

// Renames a whole directory. If an application changes something in it between our check and the
// rename, that change moves along with the directory, and so is not lost.
void PathWriter::move_directory() {
  if (folder_.fs.stat(request_.path)) return set(Outcome::changed);
  // The entries would keep their SELinux labels. Moved one by one, they get that of the new place.
  if (label_without_user(folder_.fs, request_.moved()->path) !=
      label_without_user(folder_.fs, request_.path))
    return set(Outcome::no_content);
  if (!is_all_known() || !folder_.fs.rename_new(request_.moved()->path, request_.path))
    return set(Outcome::no_content);
  hold_.renew();  // drop the cached directory handles, which may include the old name
  set(Outcome::applied);
  out_.disk.content = request_.content;
  const auto stat = folder_.fs.stat(request_.path);
  if (!stat || stat->type != FileType::directory) return;
  out_.disk = {request_.moved()->disk.content, stat->fingerprint, request_.moved()->disk.local};
}

// The most bytes that has_hash() may read for one rename of a directory.
constexpr std::uint64_t kHashedMax = 1 << 30;

// True if the file still has its known contents. This is needed if its fingerprint is not exact
// (for example, it was taken in the same clock tick as a change), because a write may then have
// left the size and the timestamps unchanged.
bool PathWriter::has_hash(const KnownFile& known) {
  const auto file = folder_.fs.open(known.path);
  const auto hashed = file ? hash_file(**file, known.disk.content.size, folder_.key)
                           : Result<HashedFile>(std::unexpected(file.error()));
  return hashed && hashed->hash == known.disk.content.hash;
}

// Returns whether the directory holds exactly the entries of the request, all unchanged.
bool PathWriter::is_all_known() {
  const auto stat = folder_.fs.stat(request_.moved()->path);
  if (!stat || !is_as_expected(*stat, request_.moved()->disk, false)) return false;
  std::map<std::string_view, std::vector<const KnownFile*>> directories{
      {request_.moved()->path, {}}};
  for (const KnownFile& known : *std::get<MovedDirectory>(request_.source).inside) {
    directories[parent_path(known.path)].push_back(&known);
    if (known.disk.content.kind == Kind::directory) directories.try_emplace(known.path);
  }
  std::uint64_t hashed_bytes = 0;
  for (const auto& [directory, all] : directories) {
    const auto there = folder_.fs.list(directory);
    if (!there || there->size() != all.size()) return false;
    std::vector<DirectoryItem> items;
    for (const KnownFile* known : all)
      items.push_back({known->path.substr(directory.size() + 1), FileType::other});
    const auto stats = folder_.fs.stat_many(directory, items);
    for (std::size_t i = 0; i < all.size(); ++i) {
      if (!stats[i] || !is_as_expected(*stats[i], all[i]->disk, false)) return false;
      if (all[i]->disk.content.kind != Kind::file || all[i]->disk.fingerprint.is_exact()) continue;
      hashed_bytes += all[i]->disk.content.size;
      if (hashed_bytes > kHashedMax || !has_hash(*all[i])) return false;
    }
  }
  return true;
}

}  // namespace syncline
