// The part of the Ledger that brings directories back. If one server deletes or replaces a
// directory while another uploads a file into it, the file needs the directory. The Ledger then
// writes a new version of the directory, called a *revival*.
//
// A revival, and a version that undoes one, are *revisions* of the version that replaced the
// directory: they compete with that version's timestamp. So they can win against each other, but
// never against a later change by an application.
#include "node/replica/ledger/ledger.h"
#include "protocol/former_directory.h"
#include "protocol/metadata.h"
#include "protocol/rule.h"

namespace syncline::core {

void Ledger::revive_directories(FolderId folder, const std::string& path) {
  const Policy policy = policy_of(folder);
  if (folder == kClusterFolder || path == kRootPath || is_own_path(path) || policy.send_only())
    return;
  const PathEntry* entry = index_.peek(folder, path);
  if (!entry || !entry->live) return;
  const Kind kind = live_kind(*entry);
  if (kind != Kind::directory && revive_if_needed(folder, path, "")) return;
  if (kind == Kind::deleted || policy.ignores(path, kind)) return;
  // Check the nearest ancestor that has a record. Nearer ones may have none, if the node that
  // created them crashed before it published them.
  for (auto parent = parent_path(path); !parent.empty(); parent = parent_path(parent)) {
    const PathEntry* above = index_.peek(folder, parent);
    if (!above || !above->live) continue;
    if (live_kind(*above) != Kind::directory) revive(folder, parent);
    return;
  }
}

// Searches one slice of the directory. Returns true if it has revived the directory.
bool Ledger::revive_if_needed(FolderId folder, const std::string& directory, std::string after) {
  constexpr std::size_t kEntriesPerSlice = 64;  // one step may delete hundreds of directories
  auto search =
      policy_of(folder).search_synced_child(directory, std::move(after), kEntriesPerSlice);
  if (search.is_found) revive(folder, directory);
  if (RULE(long_search_is_continued, !search.resume_after.empty()))
    searches_[folder][directory] = std::move(search.resume_after);
  return search.is_found;
}

void Ledger::continue_revivals(FolderId folder) {
  constexpr int kSlicesPerTick = 32;
  for (int slice = 0; slice < kSlicesPerTick && has_open_revivals(folder); ++slice) {
    auto& open = searches_.at(folder);
    auto search = open.extract(open.begin());
    if (open.empty()) searches_.erase(folder);
    const PathEntry* entry = index_.peek(folder, search.key());
    if (entry && entry->live && live_kind(*entry) != Kind::directory)
      revive_if_needed(folder, search.key(), std::move(search.mapped()));
  }
}

// A node that was restored from a backup gets back from its peers its own file that had replaced a
// directory, before the deletions of that directory's entries. It must not revive the directory:
// only a file's writer can undo a needless revival, and this writer no longer has the file's bytes.
bool Ledger::awaits_removals_below(const Record& version) const {
  const Kind kind = version.content.kind;
  return RULE(forgotten_file_awaits_removals,
              (kind == Kind::file || kind == Kind::symlink) && members.is_own(version.dot) &&
                  index_.has_live_child(version.folder, version.path));
}

// The content depends on the replaced record alone, so nodes that revive at the same time agree.
void Ledger::revive(FolderId folder, std::string_view path) {
  const PathEntry entry = get(folder, path);
  const Record& replaced = *entry.live;
  Draft draft(folder, replaced.path, last_directory(replaced).value_or(implicit_directory()));
  const Origin origin = origin_of(replaced);
  draft.record.cause = Cause::revival;
  draft.record.revision = {origin};
  // The context (the versions that the writer had seen) leaves out the replaced version. So if a
  // file has to give way to the directory, the merge keeps that file as a conflict.
  for (const auto& [actor, seq] : replaced.context.entries())
    draft.record.context.raise(actor, actor == origin.dot.actor ? origin.dot.seq - 1 : seq);
  draft.date_after(replaced.hlc);
  draft.written_ms = Draft::kEarliest;
  draft.keeps_hold = true;
  write(std::move(draft), entry);
}

void Ledger::ensure_parents(FolderId folder, const std::string& path) {
  for (auto slash = path.find('/'); slash != path.npos; slash = path.find('/', slash + 1)) {
    const std::string parent = path.substr(0, slash);
    const PathEntry entry = get(folder, parent);
    if (exists(entry) || (!entry.live && shown(entry) == Shown::unpublished)) continue;
    // A send-only folder applies no revival, so it writes an ordinary version.
    if (entry.live && !policy_of(folder).send_only()) {
      revive_directories(folder, parent);
      continue;
    }
    Draft draft(folder, parent, entry.live.and_then(last_directory).value_or(implicit_directory()));
    if (entry.live) draft.follow(*entry.live);
    // The version must not undo a mkdir that this node has not heard of.
    if (RULE(restored_directory_loses_to_mkdir, true)) draft.written_ms = Draft::kEarliest;
    write(std::move(draft), entry);
  }
}

// Narrows the permissions with which a deleted directory has come back, or would come back, to
// those of `unseen`, a concurrent version of the directory that has lost. The tombstone has the
// permissions that the deleting node knew, but `unseen` may have made the directory private for the
// very upload that brings it back. The mode only ever gets narrower here, so nodes cannot go on
// correcting each other for ever.
void Ledger::narrow_revived_mode(const Record& unseen) {
  constexpr std::uint32_t kGroup = 0070, kGroupAndOthers = 0077;
  const PathEntry entry = get(unseen.folder, unseen.path);
  const Record& live = *entry.live;
  // A send-only folder would carry out a deletion that it has written itself.
  const Policy policy = policy_of(unseen.folder);
  const bool is_deleted =
      RULE(tombstone_remembers_losing_chmod,
           has_tombstone(entry) && !policy.send_only() && !policy.receive_only());
  const bool has_come_back =
      live.cause == Cause::revival ||
      RULE(restored_directory_takes_unseen_chmod,
           live.cause == Cause::restore && live.content.kind == Kind::directory);
  if ((!has_come_back && !is_deleted) || live.context.covers(unseen.dot)) return;
  const auto wide = last_directory(live);
  auto narrow = last_directory(unseen);
  if (!wide || !narrow || (wide->mode & ~narrow->mode & kGroupAndOthers) == 0 ||
      metadata_of(*narrow).mode_assumed)
    return;
  narrow->mode &= wide->mode | ~kGroupAndOthers;
  // With another group or ACL, the same bits would let other users in.
  if (narrow->metadata != wide->metadata) narrow->mode &= ~kGroup;
  Draft closed = is_deleted ? Draft(live) : Draft(unseen.folder, unseen.path, *narrow);
  closed.revise(live, live.content);
  closed.keeps_hold = true;
  if (is_deleted) {
    closed.former_directory = narrow;
    closed.written_ms = Draft::kEarliest;
  } else {
    // Keep the revival itself out of the context, for the reason given in undo_needless_revival().
    closed.record.context = live.context;
    closed.record.cause = live.cause;
  }
  write(std::move(closed), entry);
}

// Changes from different nodes, or different runs of a node, arrive in any order. A peer that hears
// of a directory's removal before the removal of its entries revives the directory. If `revival` is
// such a record and this index has no existing path below it, writes the replaced version again and
// returns true. If something below exists after all, whoever knows of it revives the directory once
// more.
bool Ledger::undo_needless_revival(const Record& revival, const PathEntry& entry) {
  const Record& replaced = *entry.live;
  if (revival.cause != Cause::revival || live_kind(entry) == Kind::directory ||
      origin_of(revival) != origin_of(replaced) || !newer(revival, replaced) ||
      policy_of(revival.folder).receive_only() ||
      index_.has_live_child(revival.folder, revival.path))
    return false;
  // A send-only folder does not apply a peer's deletion, but applies its own versions. If it wrote
  // that deletion again as its own, it would carry it out.
  if (entry.behind() && policy_of(revival.folder).send_only()) return false;
  // If a file or symlink has replaced the directory, only its writer writes it again, and only if
  // it has it on disk. So there is just one new version, and its bytes are available.
  if (RULE(only_writer_undoes_revival,
           exists(entry) && (entry.behind() || !members.is_own(replaced.dot))))
    return false;
  Draft again(replaced);
  again.revise(replaced, replaced.content);
  // The new version is dated after the revival, but does not name it in its context. That would
  // also cover all earlier versions of the revival's writer, and wrongly end their conflicts.
  again.date_after(revival.hlc);
  again.written_ms = Draft::kEarliest;
  again.former_directory = last_directory(revival);
  // The revival has made the file the losing version of a conflict. The file wins again now, and
  // naming its bytes as `base` resolves that conflict.
  if (RULE(undone_revival_ends_conflict, exists(entry))) {
    again.record.base = replaced.content.hash;
    again.on_disk = disk_state(entry);
  }
  write(std::move(again), entry);
  return true;
}

}  // namespace syncline::core
