// After a power loss, undoes the *undoable* applies: calls of Folder::apply() which have changed a
// file without waiting for an fsync.
//
// Such an apply leaves the old file in the node's private directory staging/, under a name that
// includes its path, until the disk has been synced. If the index still has that file's inode at
// the path, the power loss has erased the apply from the index. The old file is then put back, as
// if the power had failed a little earlier.
//
// Example: the synced index has a.jpg as inode 7. An apply exchanges it for inode 9, and the power
// fails. The disk has kept the exchange, but perhaps not the data of inode 9, and the index still
// says 7. So 9 moves to staging, 7 gets its name back, and a peer sends the new version again.
#include <algorithm>
#include <map>

#include "protocol/rule.h"
#include "storage/folder/history_files.h"
#include "storage/folder/impl.h"
#include "storage/folder/names.h"

namespace syncline {

namespace names = folder_names;

namespace {

// An entry of staging that an undoable apply has left.
struct LeftFile {
  std::string at;
  names::Swap swap;
  FileStat stat;

  bool was_never_visible() const { return stat.fingerprint.inode == swap.new_inode; }
  bool was_moving() const { return was_never_visible() && swap.old_hash.is_zero(); }
};
using LeftFiles = std::vector<LeftFile>;  // all for the same path

std::map<std::string, LeftFiles> list_left_files(Folder::Impl& folder) {
  std::map<std::string, LeftFiles> by_path;
  for (const std::string& at : folder.staging.list().value_or(std::vector<std::string>{})) {
    const auto found = names::parse(at);
    if (!found || !found->swap.undoable || !Folder::Impl::is_tree_path(found->swap.path) ||
        !folder.staging.is_from_earlier_run(found->swap.n))
      continue;
    const auto stat = folder.fs.stat(at);
    if (stat && stat->type == FileType::file)
      by_path[found->swap.path].push_back({at, found->swap, *stat});
  }
  for (auto& [path, files] : by_path)
    std::ranges::sort(files, std::greater(), [](const LeftFile& file) { return file.swap.n; });
  return by_path;
}

// Frees the path for the old file. Returns false if an application has since put another file
// there, or removed ours. The applied file moves to staging under the name that a deletion would
// give it, so that the undo can be repeated after another crash. If its contents are not what was
// applied, because of the power loss or an edit, RetiredFiles, which checks removed files for
// changes, reports it later.
bool vacate(Folder::Impl& folder, const std::string& path, LeftFiles& files) {
  const auto visible = folder.fs.stat(path);
  if (!visible) {
    return std::ranges::any_of(
        files, [](const LeftFile& file) { return file.swap.new_inode == 0 || file.was_moving(); });
  }
  const auto apply = std::ranges::find(files, visible->fingerprint.inode,
                                       [](const LeftFile& file) { return file.swap.new_inode; });
  if (apply == files.end() || visible->type != FileType::file) return false;
  names::Swap removal;
  removal.n = apply->swap.n;
  removal.old_hash = apply->swap.new_hash;
  removal.path = path;
  removal.undoable = true;
  const std::string at = names::swap(removal);
  if (!folder.fs.rename_new(path, at)) return false;
  files.push_back({at, removal, *visible});
  return true;
}

// Returns whether the file with the inode `known` is back at the path.
bool undo_path(Folder::Impl& folder, const std::string& path, std::uint64_t known,
               LeftFiles& files) {
  const auto old = std::ranges::find_if(files, [known](const LeftFile& file) {
    return file.stat.fingerprint.inode == known && (!file.was_never_visible() || file.was_moving());
  });
  if (old == files.end()) return false;
  // An index that was restored from a backup has also lost applies that were synced long ago. Their
  // old file may already have the owner and the mode of a file in the history of past versions. It
  // must not return to the synced folder, where those would be replicated.
  if (RULE(sealed_file_stays_in_the_store, HistoryFiles::is_sealed(old->stat))) return false;
  const std::string at = old->at;  // a copy, because vacate() invalidates `old`
  // A file that was being renamed may have got the SELinux label of its new directory already.
  if (old->was_moving()) folder.fs.relabel(at, known, folder.fs.label_at(path).value_or(""));
  return vacate(folder, path, files) && folder.fs.rename_new(at, path);
}

// Removes a leftover file that is empty. File systems store a name before its data, so such a file
// is the typical result of a power loss, and should not be reported as an application's write.
void remove_if_emptied(FileSystem& fs, const LeftFile& left) {
  if (left.stat.fingerprint.size > 0 || left.was_never_visible()) return;
  auto file = fs.open(left.at).value_or(nullptr);
  if (!file || file->open_for_writing().value_or(false)) return;
  file.reset();
  (void)fs.remove_file(left.at);
}

}  // namespace

bool can_undo_at(std::string_view path) { return names::fits_every_swap(path); }

std::size_t Folder::undo_forgotten(
    const std::function<std::uint64_t(const std::string&)>& known_inode) {
  std::size_t undone = 0;
  for (auto& [path, files] : list_left_files(*impl_)) {
    if (undo_path(*impl_, path, known_inode(path), files)) ++undone;
    for (const LeftFile& file : files) remove_if_emptied(impl_->fs, file);
  }
  return undone;
}

}  // namespace syncline
