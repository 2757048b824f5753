// Cleans up staging/ after a crash.
#include <algorithm>
#include <set>
#include <tuple>

#include "storage/disk/attributes.h"
#include "storage/folder/apply.h"
#include "storage/folder/hash.h"
#include "storage/folder/impl.h"
#include "storage/folder/names.h"

namespace syncline {

namespace names = folder_names;

namespace {

class Cleaner {
 public:
  Cleaner(Folder::Impl& folder, const std::function<bool(const Hash128&)>& keep,
          bool after_power_loss, const Folder::SyncedContent& synced)
      : f_(folder), keep_(keep), synced_(synced), after_power_loss_(after_power_loss) {}

  void clean(const std::vector<std::string>& items);  // full names

 private:
  using What = names::Found::What;
  struct Leftover {
    std::string at;
    names::Found found;
    FileStat stat;
  };

  void clean_one(const Leftover& leftover);
  void clean_new(const Leftover& leftover);
  void clean_old(const Leftover& leftover);
  void clean_old_symlink(const Leftover& leftover);
  void clean_after_power_loss(const Leftover& leftover);
  bool put_back(const Leftover& leftover);
  void merge_into(const std::string& from, const std::string& to);
  void keep_displaced(const std::string& at, const std::string& path);
  static bool is_new(const Leftover& l) {
    return l.found.what == What::swap && l.stat.print.inode == l.found.swap.new_inode;
  }

  Folder::Impl& f_;
  const std::function<bool(const Hash128&)>& keep_;
  const Folder::SyncedContent& synced_;
  const bool after_power_loss_;
  // Inode, hash and path, because the inode number alone may have been reused.
  using NewVersion = std::tuple<std::uint64_t, Hash128, std::string>;
  static NewVersion new_version(const names::Swap& swap) {
    return {swap.new_inode, swap.new_hash, swap.path};
  }
  std::set<NewVersion> never_visible_;  // new versions that are still in staging
};

void Cleaner::clean(const std::vector<std::string>& items) {
  std::vector<Leftover> leftovers;
  for (const std::string& at : items) {
    const auto found = names::parse(at);
    if (!found) continue;
    const bool numbered = found->what == What::building || found->what == What::swap;
    if (numbered && !f_.staging.is_leftover(found->swap.n)) continue;
    const auto stat = f_.fs.stat(at);
    if (!stat) continue;
    leftovers.push_back({at, *found, *stat});
    if (is_new(leftovers.back())) never_visible_.insert(new_version(found->swap));
  }
  // New entries go last: after another crash they must still show that their swap was unfinished.
  std::ranges::stable_partition(leftovers, [&](const Leftover& l) { return !is_new(l); });
  for (const Leftover& leftover : leftovers) clean_one(leftover);
}

void Cleaner::clean_one(const Leftover& leftover) {
  switch (leftover.found.what) {
    case What::building:
      return clean_new(leftover);
    case What::swap:
      return is_new(leftover) ? clean_new(leftover) : clean_old(leftover);
    case What::orphan_note:
      return f_.retired.recall(leftover.at);
    default:
      if (!keep_(leftover.found.hash)) f_.fs.remove_file(leftover.at);
  }
}

void Cleaner::clean_new(const Leftover& leftover) {
  const Hash128& hash = leftover.found.swap.new_hash;
  if (leftover.stat.type == FileType::directory) {
    leftover.found.what == What::building ? f_.remove_new(leftover.at)
                                          : void(f_.fs.remove_directory(leftover.at));
  } else if (is_new(leftover) && leftover.stat.type == FileType::file && keep_(hash)) {
    f_.fs.replace(leftover.at, names::part(hash));
  } else {
    f_.fs.remove_file(leftover.at);
  }
}

// Handles an entry that came out of the tree. Any change to it is an application's.
void Cleaner::clean_old(const Leftover& leftover) {
  const names::Swap& swap = leftover.found.swap;
  if (put_back(leftover)) return;
  if (leftover.stat.type == FileType::symlink) return clean_old_symlink(leftover);
  if (leftover.stat.type == FileType::directory) return void(f_.fs.remove_directory(leftover.at));
  if (leftover.stat.links > 1) return void(f_.fs.remove_file(leftover.at));
  if (after_power_loss_) return clean_after_power_loss(leftover);
  f_.retired.add({leftover.at,
                  swap.path,
                  swap.old_hash,
                  swap.new_hash,
                  {},
                  swap.keep_old,
                  0,
                  false,
                  swap.to_history});
}

// A changed file is either torn or an application's last write. Keep it, but do not publish it.
void Cleaner::clean_after_power_loss(const Leftover& leftover) {
  const names::Swap& swap = leftover.found.swap;
  const auto file = f_.fs.open(leftover.at);
  if (!file) return;
  const auto hashed = hash_untrusted(f_.fs, **file, leftover.stat.print.size, f_.key);
  if (!hashed) return;
  const bool whole = hashed->hash == swap.old_hash;
  if (whole && swap.to_history) {
    f_.history.expect(swap.old_hash, leftover.at);
    return void(f_.history.take(swap.old_hash, leftover.at, **file, leftover.stat.links));
  }
  if (whole && !swap.keep_old) return void(f_.fs.remove_file(leftover.at));
  (void)f_.retired.keep_version(leftover.at, hashed->hash, leftover.stat.links);
}

void Cleaner::clean_old_symlink(const Leftover& leftover) {
  const names::Swap& swap = leftover.found.swap;
  const auto target = f_.fs.read_link(leftover.at);
  if (!target) return;
  if (f_.key.hash(*target) == swap.old_hash) return void(f_.fs.remove_file(leftover.at));
  Content content = content_of(leftover.stat, {}, *target);
  f_.retired.report({swap.path, swap.old_hash, swap.new_hash, {std::move(content), {}}});
  f_.retired.keep_note(leftover.at);  // a further kill may come before anybody has been told
}

// Restores the entry if the crash left its path empty, or left an application's directory in
// staging.
bool Cleaner::put_back(const Leftover& leftover) {
  const names::Swap& swap = leftover.found.swap;
  if (!Folder::Impl::is_tree_path(swap.path)) return false;
  const bool is_directory = leftover.stat.type == FileType::directory;
  const bool died_half_way = never_visible_.contains(new_version(swap));  // see swap_by_steps()
  const bool is_trusted = is_directory || !after_power_loss_ || !synced_ ||
                          hash_for_name(synced_(swap.path), f_.key) == swap.old_hash;
  if (died_half_way && is_trusted && f_.fs.rename_new(leftover.at, swap.path)) return true;
  if (!is_directory) return false;
  if (f_.fs.remove_directory(leftover.at) || f_.fs.rename_new(leftover.at, swap.path)) return true;
  const auto visible = f_.fs.stat(swap.path);
  if (!visible && visible.error().code != Error::Code::not_found) return false;
  // An application has replaced the path, or removed its parent, without seeing these files.
  if (!visible || visible->print.inode != swap.new_inode)
    return merge_into(leftover.at, swap.path), true;
  const auto since =
      visible->type == FileType::directory ? f_.fs.list(swap.path) : std::vector<DirectoryItem>{};
  if (since && !since->empty()) return merge_into(leftover.at, swap.path), true;
  if (!f_.fs.exchange(leftover.at, swap.path)) return false;
  if (!f_.fs.remove_file(leftover.at))
    f_.fs.remove_directory(leftover.at);  // the new version; it comes again
  return true;
}

// Merges an application's directory from staging into the tree. Files that find no place are kept.
void Cleaner::merge_into(const std::string& from, const std::string& to) {
  for (const DirectoryItem& item : f_.fs.list(from).value_or(std::vector<DirectoryItem>{})) {
    const std::string at = from + '/' + item.name, path = to + '/' + item.name;
    if (f_.fs.rename_new(at, path)) continue;
    item.type == FileType::directory ? merge_into(at, path) : keep_displaced(at, path);
  }
  (void)f_.fs.remove_directory(from);
}

// Reports the file as a write that is concurrent with the entry now at `path`.
void Cleaner::keep_displaced(const std::string& at, const std::string& path) {
  const auto stat = f_.fs.stat(at);
  const auto file = stat && stat->type == FileType::file
                        ? f_.fs.open(at)
                        : fail(Error::Code::unsupported, "no file");
  const auto hashed =
      file ? hash_untrusted(f_.fs, **file, stat->print.size, f_.key) : tl::unexpected(file.error());
  if (!hashed) return;
  const OrphanedWrite orphan{path, {}, {}, f_.retired.describe(**file, *stat, hashed->hash)};
  if (f_.retired.keep_orphan(at, orphan, stat->links)) f_.retired.report(orphan);
}

}  // namespace

void Folder::clean_staging(const std::function<bool(const Hash128&)>& keep, bool after_power_loss,
                           const SyncedContent& synced) {
  if (const auto items = impl_->staging.list())
    Cleaner(*impl_, keep, after_power_loss, synced).clean(*items);
}

}  // namespace syncline
