#include "node/replica/applier/lost_content.h"

#include "protocol/arrival.h"
#include "protocol/rule.h"

namespace syncline::core {

namespace {

// How often all members must have denied having a content before it is given up. The limit is lower
// if a power loss has left an empty file at the path. That file must be replaced before the path is
// reported as a lasting problem, because the node then stops waiting for it, and would serve the
// empty file to users.
constexpr unsigned kLiveDenials = 8, kEmptiedDenials = 5;

// True if this node is the one that may give the version up. That is its writer, or the member with
// the lowest id if the writer has left the cluster. A writer that is merely absent may come back
// with the bytes, so nobody decides in its place.
bool decides_for(const FolderScope& folder, const Dot& version) {
  const MemberIds& members = folder.ledger.members;
  const NodeId writer = members.node_of(version.actor), self = folder.env.options.self;
  const bool departed = !writer.is_zero() && !std::ranges::binary_search(members.ids(), writer) &&
                        !members.absent().contains(writer);
  return writer == self || (departed && members.ids().front() == self);
}

// Returns the newest *loser* (losing version) of an open conflict that was written on top of the
// version on disk.
std::optional<Record> newest_loser(const FolderScope& folder, const PathEntry& entry) {
  std::optional<Record> newest;
  if (!shows_version(entry)) return newest;
  for (const Conflict& conflict : folder.open_conflicts_of(entry.live->path)) {
    const Record& loser = conflict.loser;
    // Such a loser is more recent than the file on disk, so it is the better substitute.
    if (RULE(loser_stands_in_for_lost_bytes,
             loser.context.covers(entry.disk->dot) && (!newest || newer(loser, *newest))))
      newest = loser;
  }
  return newest;
}

// True if the disk has an empty file that is not what the *live* (winning) version has overwritten.
// It is then presumably the live version's own file, emptied by a power loss.
bool is_emptied(const PathEntry& entry) {
  const Content here = disk_state(entry).content;
  return entry.live && here.kind == Kind::file && here.size == 0 && here.hash != entry.live->base;
}

// Returns the content that `lost` has overwritten, or a deletion if the history does not list it.
// If `lost` is itself a substitute for lost bytes, this does not go back to those bytes.
Content content_before(const Contents& contents, const Record& lost) {
  constexpr std::size_t kRowsSearched = 16;
  for (const HistoryRow& row : contents.history.table.list(lost.path, false, "", kRowsSearched)) {
    const Record& past = row.record;
    if (needs_bytes(past.content) && past.content.hash == lost.base &&
        past.base != lost.content.hash)
      return past.content;
  }
  return {};
}

}  // namespace

void on_content_lost(FolderScope& folder, Contents& contents, const std::string& path,
                     const Hash128& content) {
  const PathEntry entry = folder.get(path);
  if (contents.fetcher.denials(content) < (is_emptied(entry) ? kEmptiedDenials : kLiveDenials))
    return;
  const bool waits = entry.pending() && entry.live->content.hash == content;
  // Only one node gives a version up, so that there is only one substitute. The others keep
  // waiting.
  if (RULE(only_writer_gives_up_bytes, waits && !decides_for(folder, entry.live->dot))) {
    // A receive-only folder with a locally changed ignore file may wait for a file that all other
    // nodes ignore by now. No substitute will ever come for that, so stop fetching it.
    if (RULE(receiver_gives_up_ignored_file, folder.peek(kIgnoreFile).held == Held::unpublished))
      folder.paths.hold(path, Held::unapplied);
    return;
  }
  contents.fetcher.forget_denials(content);
  if (!waits) return;
  // Write a *stand-in*: a version that replaces the lost one with the best content that is left.
  const auto loser = newest_loser(folder, entry);
  Draft draft(folder.id, path, loser ? loser->content : disk_state(entry).content);
  draft.record.base = content;
  draft.record.cause = Cause::loss;
  draft.follow(*entry.live);
  draft.written_ms = Draft::kEarliest;  // it must not win against a real write or a restore
  // A version that a scan has found may be dated far back. The history must list its stand-in under
  // the present time, and not under that date.
  draft.is_found = found_ms(*entry.live).has_value();
  // The stand-in counts as written over the file on disk, so that a later edit of that file also
  // ends a conflict about it.
  if (RULE(stand_in_follows_disk, is_on_disk(entry))) draft.follow(*entry.disk);
  // If a conflict's loser supplies the content, the stand-in counts as written over that loser,
  // too. It is not on the disk yet in that case.
  if (RULE(stand_in_follows_loser, loser))
    draft.follow(*loser);
  else if (is_emptied(entry))
    draft.record.content = content_before(contents, *entry.live);
  else
    draft.on_disk = disk_state(entry);
  // The loser's conflict is resolved below, which would drop its bytes before they are applied.
  if (RULE(stand_in_keeps_its_bytes, loser && loser->content.kind == Kind::file))
    contents.kept.pin(loser->content.hash);
  folder.env.warn(
      folder.env.shown(folder.id, path) +
      ": no server has its latest version any more, so the version on this server replaces it");
  folder.ledger.write(std::move(draft), entry);
  // The loser's content is live now, so nothing is left for an administrator to decide.
  if (RULE(stand_in_is_no_conflict, loser))
    folder.ledger.conflicts.resolve(folder.id, path, loser->dot);
}

}  // namespace syncline::core
