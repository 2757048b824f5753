#include "node/replica/ledger/policy.h"

#include "node/replica/base/access_rules.h"
#include "node/replica/base/missing_rules.h"
#include "protocol/former_directory.h"
#include "protocol/rule.h"
#include "storage/index/codec.h"

namespace syncline::core {

bool Policy::receive_only() const { return mode_ == FolderMode::receive_only; }
bool Policy::send_only() const { return mode_ == FolderMode::send_only; }

bool Policy::ignores(const std::string& path, Kind kind) const {
  return rules && rules->ignores(path, kind == Kind::directory);
}

bool Policy::ignores(const std::string& path, const PathEntry& entry) const {
  return (exists(entry) && ignores(path, live_kind(entry))) ||
         (is_on_disk(entry) && ignores(path, disk_kind(entry)));
}

bool Policy::ignores(const Observation& seen, const PathEntry& entry) const {
  using State = Observation::State;
  if (seen.state == State::present || seen.state == State::unchanged)
    return ignores(seen.path, seen.disk.content.kind);
  if (seen.state == State::absent) return ignores(seen.path, entry);
  if (!rules) return false;
  // A rule such as `.*/` matches only directories, so it must not hide that a file cannot be read.
  // A busy path is read again anyway, and a private directory is reported on its own.
  if (RULE(unread_path_is_ignored_by_its_type,
           seen.state != State::busy && seen.problem_kind != ProblemKind::private_directory)) {
    if (seen.type != FileType::other)
      return rules->ignores(seen.path, seen.type == FileType::directory);
    // Another user's FUSE mount denies even a stat, and a rule for directories must cover it.
    const bool may_be_mount =
        seen.problem_kind == ProblemKind::permission_denied && !seen.is_in_closed_directory;
    if (seen.state == State::failed && !may_be_mount) return rules->ignores_both(seen.path);
  }
  return rules->ignores_either(seen.path);
}

bool Policy::ignores_requested(const std::string& path, const PathEntry& entry) const {
  const bool is_directory =
      (exists(entry) && live_kind(entry) == Kind::directory) || disk_kind(entry) == Kind::directory;
  return ignores(path, Kind::file) && (!is_directory || ignores(path, Kind::directory));
}

bool Policy::lacks_cluster_rules(const PathEntry& entry) const {
  return send_only() && !hash_of_missing_rules(entry).is_zero() &&
         hold_for(std::string(kIgnoreFile), entry) != Held::no;
}

Held Policy::hold_for(const std::string& path, const PathEntry& entry) const {
  const Held held = hold_by_settings(path, entry);
  return held == Held::no && keeps_rule(path, entry) ? Held::kept : held;
}

// Release 1.8.0 marks no tombstone, so the directory's own deletion counts, too. A rule that has
// stayed for that reason also stays when the directory is revived.
bool Policy::keeps_rule(const std::string& path, const PathEntry& entry) const {
  if (!has_tombstone(entry) || !is_leaf_on_disk(entry) || !is_access_rule(path)) return false;
  const PathEntry* directory = index_.peek(folder_, parent_path(path));
  const bool is_going = directory && directory->live && live_kind(*directory) != Kind::directory;
  const bool has_stayed = RULE(unmarked_rule_stays_kept,
                               entry.held == Held::kept && !went_with_directory(*entry.live) &&
                                   directory && directory->live && is_revived(*directory->live));
  return RULE(rule_stays_with_its_directory,
              is_going || has_stayed || is_deleted_with_directory(index_, folder_, entry));
}

Held Policy::hold_by_settings(const std::string& path, const PathEntry& entry) const {
  if (entry.held == Held::unpublished) return Held::unpublished;
  // An ignored path is left alone. After its rule is removed, it stays held until the next scan,
  // because it may have been removed from the disk while it was ignored.
  if (RULE(ignored_path_is_held,
           ignores(path, entry) || (entry.held == Held::ignored && awaits_scan)))
    return Held::ignored;
  // A directory that was deleted elsewhere, but has ignored files here, also stays when a later
  // version puts a file at its path.
  if (RULE(kept_directory_stays_kept, is_still_kept(path, entry))) return Held::kept;
  if (!entry.behind()) return Held::no;
  if (entry.held == Held::unapplied && entry.live->cause == Cause::repeat && !held_writers.empty())
    return Held::unapplied;
  if (entry.held == Held::unapplied && may_wait_for_space(entry)) return Held::unapplied;
  if (is_by_held_writer(entry) ||
      (!held_writers.empty() && is_below_held_file(path, Held::unapplied)))
    return Held::unapplied;
  // A local file in a receive-only folder has the name of a directory of the cluster. The paths in
  // that directory cannot be created, and would otherwise be fetched again and again.
  if (RULE(held_file_holds_paths_below, receive_only() && index_.counts(folder_).unpublished > 0 &&
                                            is_below_held_file(path, Held::unpublished)))
    return Held::unapplied;
  if (!send_only()) return Held::no;
  // Two servers often create the same directory, above all the root. Applying the peer's version
  // changes nothing on the disk, so a send-only folder need not list it as a difference.
  if (RULE(sender_accepts_equal_directory,
           disk_kind(entry) == Kind::directory && entry.disk->state.content == entry.live->content))
    return Held::no;
  // A send-only folder does apply its own versions, to get back files that a power loss has
  // destroyed.
  const bool restores = members_.is_own(entry.live->dot) &&
                        (entry.live->cause == Cause::edit || entry.live->cause == Cause::restore ||
                         entry.live->cause == Cause::loss) &&
                        !is_below_held_file(path, Held::unapplied);
  return restores ? Held::no : Held::unapplied;
}

PathReason Policy::reason_of_hold(const PathEntry& entry) const {
  if (entry.held == Held::ignored) return PathReason::ignored;
  if (entry.held == Held::kept) return PathReason::directory_not_empty;
  if (entry.held == Held::unpublished) return PathReason::receive_only;
  if (send_only()) return PathReason::send_only;
  if (may_wait_for_space(entry)) return PathReason::min_free_space;
  return held_writers.empty() && receive_only() ? PathReason::receive_only
                                                : PathReason::mass_change;
}

// True if the live version comes from a server with a mass-change alarm, and would replace or
// delete data on this disk. New files are not held, so that uploads to that server keep working.
bool Policy::is_by_held_writer(const PathEntry& entry) const {
  return !held_writers.empty() && is_on_disk(entry) && entry.live->cause != Cause::restore &&
         !same_data(entry.disk->state.content, entry.live->content) &&
         held_writers.contains(members_.node_of(author_of(*entry.live).actor)) &&
         !RULE(flush_is_not_held, caches.contains(entry.live->path, disk_kind(entry)));
}

// A directory is never held for space, because other servers' uploads into it need the directory
// with its correct permissions.
bool Policy::may_wait_for_space(const PathEntry& entry) const {
  return !space_limited_writers.empty() && exists(entry) && live_kind(entry) != Kind::directory &&
         entry.live->cause != Cause::restore &&
         !same_data(disk_state(entry).content, entry.live->content) &&
         space_limited_writers.contains(members_.node_of(author_of(*entry.live).actor));
}

bool Policy::is_below_held_file(const std::string& path, Held held) const {
  for (auto above = parent_path(path); !above.empty(); above = parent_path(above)) {
    const PathEntry* entry = index_.peek(folder_, above);
    if (entry && entry->held == held && is_leaf_on_disk(*entry)) return true;
  }
  return false;
}

// Returns the last path of a directory's subtree in the order of the index, or `known` if that is a
// later one. `known` is in the subtree.
static std::string end_of_subtree(std::string directory, const std::string& known) {
  // The index orders very long paths by a hash, so their subtrees are not contiguous.
  if (directory.size() >= kPathHeadBytes) return known;
  directory.append("/").resize(kPathKeyBytes - 1, '\xff');
  return path_key(directory) > path_key(known) ? directory : known;
}

// The search skips the subtree of a child that has a record, because that child would itself be
// live if anything below it needed it. Otherwise removing a tree would decode each entry once for
// every directory above it. Below a very long path nothing can be skipped.
Policy::ChildSearch Policy::search_synced_child(const std::string& directory, std::string after,
                                                std::size_t max_entries) const {
  const std::size_t limit = directory.size() < kPathHeadBytes ? 4 : kPageEntries;
  if (!index_.has_live_child(folder_, directory)) return {};
  if (!has_rules()) return {.is_found = true};
  for (std::size_t read = 0; read < max_entries; read += limit) {
    const auto page = index_.below(folder_, directory, after, limit);
    for (const auto& [path, entry] : page) {
      // Trusting the stored hold saves matching the rules. If it is out of date, the class Holds is
      // still going through the folder with the new rules, and will bring back the directories that
      // are needed.
      if (SHORTCUT(entry.held == Held::ignored && !entry.behind() && !awaits_scan)) continue;
      // The folder has ignore rules, but this live path matches none, so it needs the directory.
      if (RULE(synced_child_keeps_directory, exists(entry) && !ignores(path, live_kind(entry))))
        return {.is_found = true};
    }
    if (page.size() < limit) return {};
    after = page.back().first;
    const std::string child = after.substr(0, after.find('/', directory.size() + 1));
    const PathEntry* entry = index_.peek(folder_, child);
    if (entry && entry->live) after = end_of_subtree(child, after);
  }
  return {.resume_after = std::move(after)};
}

bool Policy::has_only_held(const std::string& directory) const {
  bool has_entries = has_rules();  // the index does not know ignored files
  const auto is_removable = [&](const std::string& path, const PathEntry& entry) {
    // An entry that is only in the index, such as a tombstone, does not make the directory
    // non-empty.
    if (RULE(absent_entry_keeps_no_directory, !is_on_disk(entry))) return false;
    if (entry.held == Held::kept && is_leaf_on_disk(entry)) return false;  // see keeps_rule()
    has_entries = true;
    const bool only_holds_children = disk_kind(entry) == Kind::directory && !exists(entry);
    return entry.held == Held::no && !only_holds_children && !is_local_leaf(entry) &&
           !ignores(path, entry);
  };
  // The index orders very long paths by a hash, so their pending entries are not contiguous.
  if (directory.size() + 1 >= kPathHeadBytes)
    return !any_below(index_, folder_, directory, is_removable) && has_entries;
  constexpr std::size_t kEntriesToRead = 256;
  const auto first = index_.below(folder_, directory, "", kEntriesToRead);
  for (const auto& [path, entry] : first) {
    if (is_removable(path, entry)) return false;
  }
  if (first.size() < kEntriesToRead) return has_entries;
  // A huge directory is judged by its pending paths, because a synced path that is to stay brings
  // the directory back anyway. If that errs, the removal of a child ends the hold.
  for (const std::string& path : index_.pending(folder_, directory, kEntriesToRead)) {
    if (is_below(path, directory) && is_removable(path, *index_.peek(folder_, path))) return false;
  }
  const IndexCounts counts = index_.counts(folder_);
  return has_entries || counts.unpublished + counts.unapplied > 0;
}

bool Policy::is_still_kept(const std::string& path, const PathEntry& entry) const {
  return entry.held == Held::kept && entry.live && live_kind(entry) != Kind::directory &&
         disk_kind(entry) == Kind::directory && has_only_held(path);
}

bool release_if_outdated(PathEntry& entry, const Content& original) {
  if (entry.held != Held::unpublished || !is_on_disk(entry) || !entry.live) return false;
  const Content& here = entry.disk->state.content;
  // A local chmod may have removed permissions on purpose. So it stays held, and `status` lists it.
  if (here.mode != original.mode) return false;
  // A local edit of the data stays until an administrator reverts it. A local change of attributes
  // stays as long as the cluster has no other data.
  if (RULE(receiver_keeps_its_edit,
           !same_data(here, original) || same_data(here, entry.live->content)))
    return false;
  entry.held = Held::no;
  return true;
}

bool release_if_equal(PathEntry& entry) {
  if (entry.held != Held::unpublished || !entry.disk) return false;
  // Somebody has undone the local change by hand: a file that only this node had is gone again, or
  // an edited file equals the live version again.
  if (RULE(undone_creation_is_released, !is_on_disk(entry) && !exists(entry)))
    entry.disk.reset();
  else if (RULE(
               undone_edit_is_released,
               exists(entry) && same_but_for_mtime(entry.disk->state.content, entry.live->content)))
    entry.disk = placeholder(entry.disk->state);
  else
    return false;
  entry.held = Held::no;
  return true;
}

}  // namespace syncline::core
