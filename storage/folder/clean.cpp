// Cleans up staging/ after a crash. Entries pass through that private directory on their way into
// and out of the *tree*, the part of the folder that is visible to applications.
#include <algorithm>
#include <set>
#include <tuple>

#include "protocol/limits.h"
#include "protocol/rule.h"
#include "storage/disk/attributes.h"
#include "storage/folder/apply.h"
#include "storage/folder/hash.h"
#include "storage/folder/impl.h"
#include "storage/folder/names.h"

namespace syncline {

namespace names = folder_names;

namespace {

// Goes through the entries that an earlier process has left in staging/. Their names say what they
// are (see names.h). A *new* entry was built by an *apply* (a call of Folder::apply(), which
// changes one path on the disk) and never became visible, so it can go. An *old* entry was taken
// out of the tree, and may contain an application's write that must be saved.
class Cleaner {
 public:
  Cleaner(Folder::Impl& folder, const std::function<bool(const Hash128&)>& keep)
      : folder_(folder), keep_(keep) {}

  void clean(const std::vector<std::string>& items);  // takes the paths from Staging::list()

 private:
  using What = names::Found::What;
  struct Entry {
    std::string at;
    names::Found found;
    FileStat stat;
  };

  void clean_one(const Entry& entry);
  void clean_new(const Entry& entry);
  void clean_old(const Entry& entry);
  void clean_old_symlink(const Entry& entry);
  bool put_back(const Entry& entry);
  void merge_into(const std::string& from, const std::string& to);
  void keep_displaced(const std::string& at, const std::string& path);
  static bool is_new(const Entry& e) {
    return e.found.what == What::swap && e.stat.fingerprint.inode == e.found.swap.new_inode;
  }

  Folder::Impl& folder_;
  const std::function<bool(const Hash128&)>& keep_;
  // Identifies the new entry of one apply by inode, hash and path, because an inode number alone
  // may have been reused.
  using NewVersion = std::tuple<std::uint64_t, Hash128, std::string>;
  static NewVersion new_version(const names::Swap& swap) {
    return {swap.new_inode, swap.new_hash, swap.path};
  }
  std::set<NewVersion> never_visible_;  // new versions that are still in staging
};

void Cleaner::clean(const std::vector<std::string>& items) {
  std::vector<Entry> entries;
  for (const std::string& at : items) {
    const auto found = names::parse(at);
    if (!found) continue;
    const bool numbered = found->what == What::building || found->what == What::swap;
    if (numbered && !folder_.staging.is_from_earlier_run(found->swap.n)) continue;
    const auto stat = folder_.fs.stat(at);
    if (!stat) continue;
    entries.push_back({at, *found, *stat});
    if (is_new(entries.back())) never_visible_.insert(new_version(found->swap));
  }
  // Remove the new entries last. If the node crashes again meanwhile, they are the only evidence
  // that their apply was unfinished, and that the old entry has to be put back.
  std::ranges::stable_partition(entries, [&](const Entry& e) { return !is_new(e); });
  for (const Entry& entry : entries) clean_one(entry);
}

void Cleaner::clean_one(const Entry& entry) {
  switch (entry.found.what) {
    case What::building:
      return clean_new(entry);
    case What::swap:
      return is_new(entry) ? clean_new(entry) : clean_old(entry);
    case What::orphan_note:
      return folder_.retired.recall(entry.at);
    default:
      if (!keep_(entry.found.hash)) (void)folder_.fs.remove_file(entry.at);
  }
}

void Cleaner::clean_new(const Entry& entry) {
  const Hash128& hash = entry.found.swap.new_hash;
  if (entry.stat.type == FileType::directory) {
    (void)folder_.fs.remove_directory(entry.at);
  } else if (is_new(entry) && entry.stat.type == FileType::file && keep_(hash)) {
    (void)folder_.fs.replace(entry.at, names::part(hash));
  } else {
    (void)folder_.fs.remove_file(entry.at);
  }
}

// Handles an old entry. If it differs from the hash in its name, an application has changed it.
void Cleaner::clean_old(const Entry& entry) {
  const names::Swap& swap = entry.found.swap;
  if (put_back(entry)) return;
  if (entry.stat.type == FileType::symlink) return clean_old_symlink(entry);
  if (entry.stat.type == FileType::directory) return void(folder_.fs.remove_directory(entry.at));
  if (entry.stat.type != FileType::file) return;  // the site has planted a FIFO or a socket
  if (entry.stat.links > 1) return void(folder_.fs.remove_file(entry.at));
  folder_.retired.add({entry.at,
                       swap.path,
                       swap.old_hash,
                       swap.new_hash,
                       {},
                       swap.keep_old,
                       0,
                       false,
                       swap.to_history});
}

void Cleaner::clean_old_symlink(const Entry& entry) {
  const names::Swap& swap = entry.found.swap;
  const auto target = folder_.fs.read_link(entry.at);
  if (!target) return;
  // This is the link that the apply meant to replace, so it must not be reported as an
  // application's write.
  if (RULE(replaced_link_is_removed, folder_.key.hash(*target) == swap.old_hash))
    return void(folder_.fs.remove_file(entry.at));
  // The link must keep its owner, or it would get that of its directory, who may be root. If the
  // owner cannot be looked up now, the link stays here for the next start.
  std::string problem;
  auto disk = folder_.attributes.read(entry.stat, nullptr, problem);
  if (!disk || target->empty() || target->size() > limits::symlink_target_bytes) return;
  disk->content.target = *target;
  disk->fingerprint = {};
  folder_.retired.report({swap.path, swap.old_hash, swap.new_hash, *std::move(disk)});
  // Keep the link for a while, in case the node is killed again before the report reaches the
  // index.
  folder_.retired.keep_note(entry.at);
}

// Moves an old entry back into the tree if the crash left its path empty, or if it is a directory
// into which an application has put files. Returns true if the entry needs no further handling.
bool Cleaner::put_back(const Entry& entry) {
  const names::Swap& swap = entry.found.swap;
  if (!Folder::Impl::is_tree_path(swap.path)) return false;
  const bool is_directory = entry.stat.type == FileType::directory;
  // If both the old and the new entry are in staging, the crash came between the two renames of
  // PathWriter::swap_by_steps().
  const bool died_half_way = never_visible_.contains(new_version(swap));
  if (died_half_way && folder_.fs.rename_new(entry.at, swap.path)) return true;
  if (!is_directory) return false;
  if (folder_.fs.remove_directory(entry.at) || folder_.fs.rename_new(entry.at, swap.path))
    return true;
  const auto visible = folder_.fs.stat(swap.path);
  if (!visible && visible.error().code != Error::Code::not_found) return false;
  // The directory cannot simply be exchanged back if an application has since replaced the path,
  // removed its parent, or filled the new directory. Its files are then moved one by one.
  const bool is_replaced = !visible || visible->fingerprint.inode != swap.new_inode;
  const auto since = !is_replaced && visible->type == FileType::directory
                         ? folder_.fs.list(swap.path)
                         : std::vector<DirectoryItem>{};
  if (is_replaced || (since && !since->empty())) {
    merge_into(entry.at, swap.path);
    return true;
  }
  if (!folder_.fs.exchange(entry.at, swap.path)) return false;
  // this was the new version, which will be applied again
  if (!folder_.fs.remove_file(entry.at)) (void)folder_.fs.remove_directory(entry.at);
  return true;
}

// Moves the entries of the directory `from` in staging to `to` in the tree. A file that cannot be
// moved, for example because its name is taken, is saved by keep_displaced().
void Cleaner::merge_into(const std::string& from, const std::string& to) {
  for (const DirectoryItem& item : folder_.fs.list(from).value_or(std::vector<DirectoryItem>{})) {
    const std::string at = from + '/' + item.name, path = names::checked_path(to + '/' + item.name);
    if (path.empty() || folder_.fs.rename_new(at, path)) continue;
    if (item.type == FileType::directory) {
      merge_into(at, path);
    } else {
      keep_displaced(at, path);
    }
  }
  (void)folder_.fs.remove_directory(from);
}

// Saves the file, and reports it as an application's write that conflicts with the entry now at
// `path`.
void Cleaner::keep_displaced(const std::string& at, const std::string& path) {
  const auto stat = folder_.fs.stat(at);
  const auto file = stat && stat->type == FileType::file
                        ? folder_.fs.open(at)
                        : fail(Error::Code::unsupported, "no file");
  const auto hashed = file ? hash_untrusted(folder_.fs, **file, stat->fingerprint.size, folder_.key)
                           : std::unexpected(file.error());
  if (!hashed) return;
  const OrphanedWrite orphan{path, {}, {}, folder_.retired.describe(**file, *stat, hashed->hash)};
  if (folder_.retired.keep_orphan(at, orphan, stat->links)) folder_.retired.report(orphan);
}

}  // namespace

void Folder::clean_staging(const std::function<bool(const Hash128&)>& keep) {
  if (const auto items = impl_->staging.list()) Cleaner(*impl_, keep).clean(*items);
}

}  // namespace syncline
