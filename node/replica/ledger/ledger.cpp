#include "node/replica/ledger/ledger.h"

#include <algorithm>

#include "node/replica/api/rollback_keys.h"
#include "node/replica/base/access_rules.h"
#include "node/replica/ledger/disposal.h"
#include "protocol/arrival.h"
#include "protocol/check.h"
#include "protocol/former_directory.h"
#include "protocol/member.h"
#include "protocol/merge.h"
#include "protocol/old_copy.h"
#include "protocol/rule.h"

namespace syncline::core {

Ledger::Ledger(Env& env, Index& index)
    : members(env),
      clock(env),
      guard(index, env.options),
      log(env, index, clock, guard),
      conflicts(env, index, log, members),
      unverified_dots(env),
      gc_watermark(env),
      value_paths(index),
      env_(env),
      index_(index) {}

Policy& Ledger::add_policy(FolderId folder, FolderMode mode) {
  return policies_.try_emplace(folder, index_, members, folder, mode).first->second;
}

Policy Ledger::policy_of(FolderId folder) const {
  const auto it = policies_.find(folder);
  return it != policies_.end() ? it->second
                               : Policy(index_, members, folder, FolderMode::send_receive);
}

void Ledger::forget_disk(FolderId folder, const std::string& path) {
  index_.put(folder, path, {.live = get(folder, path).live});
}

void Ledger::forget_fingerprint(FolderId folder, const std::string& path) {
  PathEntry entry = get(folder, path);
  CHECK(shows_version(entry), path);
  entry.disk->state.fingerprint = {};
  entry.held = Held::no;
  index_.put(folder, path, entry);
}

Hlc Ledger::time_of(const Draft& draft) {
  if (draft.written_ms) return std::max(draft.record.hlc.next(), clock.at(*draft.written_ms));
  clock.observe({draft.record.hlc.value + static_cast<unsigned>(Lead::watched_change) - 1});
  return clock.tick();
}

// Returns the loser among `record` and the entry's live version, if it is a directory or a change
// of attributes. Only such a loser matters to keep_attributes().
static std::optional<Record> loser_with_attributes(const PathEntry& entry, const Record& record) {
  if (!entry.live) return std::nullopt;
  const Record& loser = newer(record, *entry.live) ? *entry.live : record;
  if (!loser.revision && loser.content.kind != Kind::directory) return std::nullopt;
  return loser;
}

// Completes a *revision* (a version that changes only attributes), once it has its id (its *dot*).
static void complete_revision(Draft& draft) {
  Revision& revision = *draft.record.revision;
  const Dot& dot = draft.record.dot;
  // If the data on disk belonged to no version, the revision counts as the data's origin itself.
  if (revision.origin.dot.seq == 0) revision.origin = {{}, dot};
  // Record which version made the chmod or chown. If a concurrent version wins, the merge can then
  // tell that its writer had not seen this change, and carries the change over.
  if (RULE(revision_names_its_chmod, draft.changes_mode)) revision.mode_by = dot;
  if (RULE(revision_names_its_chown, draft.changes_metadata)) revision.metadata_by = dot;
}

// Tells the other nodes which rules the file may wait for: see RuleWaits. A revision of a file that
// this disk does not show keeps what the file's writer has said.
static void note_rules_above(const Index& index, Draft& draft) {
  Record& record = draft.record;
  if (record.revision && !draft.on_disk) return;
  std::vector<std::string> rules;
  const auto collect = [&](const std::string& rule) {
    const PathEntry* entry = index.peek(record.folder, rule);
    if (entry && (exists(*entry) || is_leaf_on_disk(*entry))) rules.push_back(rule);
    return false;
  };
  if (record.content.kind == Kind::file || record.content.kind == Kind::symlink) {
    for (auto above = parent_path(record.path); !above.empty(); above = parent_path(above))
      find_rule_in(index, record.folder, above, collect);
  }
  set_written_under(record, rules);
}

// A revival has the origin of the version that had replaced the directory, and so has its chmod.
static bool revises_revival(const Record& directory, const PathEntry& entry) {
  return directory.revision && entry.live && origin_of(*entry.live) == origin_of(directory) &&
         (live_kind(entry) != Kind::directory || is_revived(*entry.live));
}

void Ledger::write(Draft draft, PathEntry entry) {
  Record& record = draft.record;
  record.hlc = time_of(draft);
  clock.observe(record.hlc);
  record.dot = log.next_dot();
  if (record.revision) complete_revision(draft);
  prune_context(record.context);
  // `base` says which bytes the writer has overwritten on purpose, and that resolves their
  // conflict. An index from a backup cannot know this: the node itself may have replaced those
  // bytes, with a peer's version that the index has forgotten.
  if (RULE(restored_index_ends_no_conflict,
           draft.is_found && !record.base.is_zero() &&
               !env_.load(index_behind_key(record.folder)).empty()))
    record.base = {};
  if (entry.live && record.content.kind != Kind::directory) {
    if (!draft.former_directory) draft.former_directory = last_directory(*entry.live);
    if (draft.former_directory) remember_directory(record, *std::move(draft.former_directory));
  }
  if (record.content.kind == Kind::directory && record.cause != Cause::revival)
    set_revived(record, RULE(chmod_keeps_directory_revived, revises_revival(record, entry)));
  note_rules_above(index_, draft);
  set_found_ms(record, draft.is_found ? std::optional(env_.now.wall_ms) : std::nullopt);
  const bool defers_signature = draft.on_disk || draft.defers_signature;
  if (!defers_signature) log.sign(record);  // now, because the Applier will copy the record
  const auto loser = loser_with_attributes(entry, record);
  const bool wins = merge_into(entry, record);
  if (shows_version(entry) && !record.revision && !record.base.is_zero() &&
      record.base == entry.disk->state.content.hash)
    conflicts.remember_overwritten(record.path, origin_of(*entry.disk).dot, record.base);
  // A revision that has lost must not become the disk's version. Example, where A:5 is this node's
  // fifth change: a restore has written A:5, and the disk has A:3 until that is applied. A chmod
  // now becomes A:6, and loses to A:5. An edit on top of A:6 would count as having seen all of A's
  // earlier changes, and would replace A:5 without a conflict. So the disk's version stays A:3.
  if (draft.on_disk && record.revision && !wins && entry.disk)
    entry.disk->state = *draft.on_disk;
  else if (draft.on_disk)
    entry.disk = as_version(*draft.on_disk, record);
  if (draft.on_disk && !draft.on_disk->present()) entry.disk.reset();
  if (!draft.keeps_hold) entry.held = Held::no;
  entry.held = policy_of(record.folder).hold_for(record.path, entry);
  store(record, entry);
  revive_directories(record.folder, record.path);
  env_.post(record.folder, record.path, PathChanged{});
  if (wins && defers_signature) log.defer_signature(record.dot);
  if (wins)
    log.append({std::move(record), std::move(draft.attachment)});
  else
    undo_loss(record.folder, record.path);
  conflicts.resolve_repeated_by_live(entry.live->folder, entry.live->path);
  if (loser) keep_attributes(*loser);
}

void Ledger::write_again(const Record& version) {
  const PathEntry entry = get(version.folder, version.path);
  Draft copy(version.folder, version.path);
  copy.record = version;
  copy.written_ms = Draft::kEarliest;
  copy.is_found = found_ms(version).has_value();
  copy.keeps_hold = true;
  if (shows_version(entry) && entry.disk->dot == version.dot && entry.disk->hlc == version.hlc)
    copy.on_disk = entry.disk->state;
  write(std::move(copy), entry);
}

void Ledger::put_value(const std::string& path, const std::optional<Bytes>& value) {
  const PathEntry entry = get(kClusterFolder, path);
  Draft draft(kClusterFolder, path);
  if (value) draft.record.content = {.kind = Kind::value, .target = *value};
  if (entry.live && entry.live->content == draft.record.content) return;
  // Without this, the new value would count as concurrent with the value that it replaces.
  if (RULE(value_follows_its_predecessor, entry.live)) draft.follow(*entry.live);
  write(std::move(draft), entry);
}

Bytes Ledger::value(const std::string& path) const {
  const PathEntry* entry = index_.peek(kClusterFolder, path);
  return entry && entry->live ? entry->live->content.target : Bytes();
}

// True for a change of attributes to data that is so old that a tombstone for it may already have
// been garbage-collected.
static bool revises_old_version(const Record& record, const GcWatermark& gc_watermark) {
  return record.revision && record.content.kind != Kind::deleted &&
         record.cause != Cause::revival &&
         gc_watermark.is_below_confirmed(record.revision->origin.dot);
}

void Ledger::accept(Entries::Item item, const NodeId& sender) {
  if (const auto* record = std::get_if<Record>(&item.entry))
    return accept(*record, std::move(item.attachment), sender);
  const auto& conflict = std::get<Conflict>(item.entry);
  clock.observe(conflict.loser.hlc);
  conflicts.accept(conflict);
}

void Ledger::accept(const Record& record, std::optional<Entries::Attachment> attachment,
                    const NodeId& sender) {
  clock.observe(record.hlc);
  PathEntry entry = get(record.folder, record.path);
  if (entry.live && (entry.live->dot == record.dot || undo_needless_revival(record, entry))) return;
  // A *revival* brings a deleted directory back because paths below it are live. If `record` undoes
  // a revival, the deletions of those paths are probably on their way. So the directory is revived
  // again only after removing it from the disk has failed. Otherwise two nodes would revive and
  // delete it endlessly.
  const bool undoes_revival = entry.live && record.content.kind != Kind::directory &&
                              origin_of(record) == origin_of(*entry.live) &&
                              index_.has_live_child(record.folder, record.path);
  const bool unseen_version_meets_tombstone =
      record.content.kind == Kind::deleted
          ? exists(entry) && !record.context.covers(entry.live->dot)
          : has_tombstone(entry);
  const bool meets_directory = live_kind(entry) == Kind::directory;
  const bool revises_deleted_path =
      !entry.live && (revises_old_version(record, gc_watermark) || follows_disposed_file(record));
  const auto loser = loser_with_attributes(entry, record);
  const Content replaced =
      entry.held == Held::unpublished && entry.live ? entry.live->content : Content{};
  const bool wins = merge_into(entry, record);
  if (wins) {
    release_if_outdated(entry, replaced);
    if (!release_if_equal(entry))
      entry.held = policy_of(record.folder).hold_for(record.path, entry);
    store(record, entry);
    if (revises_deleted_path) return repeat_deletion(record);
    if (!undoes_revival && !(meets_directory && awaits_removals_below(record)))
      revive_directories(record.folder, record.path);
  }
  if (loser) keep_attributes(*loser);
  // The cluster has given up a file's bytes as lost, but this node may still have them, because it
  // was offline at the time.
  if (RULE(returning_node_undoes_loss, wins && record.cause == Cause::loss))
    undo_loss(record.folder, record.path);
  // A version has lost here against a tombstone that other nodes may have garbage-collected. On
  // those nodes the version has won, so they need a new tombstone.
  if (unseen_version_meets_tombstone && has_tombstone(entry) &&
      gc_watermark.covers(entry.live->dot))
    repeat_deletion(*entry.live);
  VersionArrived arrival{record.content.kind, {record.dot, sender}};
  Payload& payload = arrival.payload;
  if (attachment && record.content.kind == Kind::directory)
    arrival.renamed_from = BytesView(attachment->bytes);
  else if (attachment)
    (attachment->encoding == Encoding::raw ? payload.bytes : payload.delta) =
        std::move(attachment->bytes);
  // If the version has become a conflict's loser, store the bytes that came with it now. Its writer
  // may be gone by the time they would be fetched.
  if (payload.bytes && conflicts.find_open(record.folder, record.path, record.dot))
    env_.post(record.folder, record.path, LoserArrived{record.content, *payload.bytes});
  if (wins) env_.post(record.folder, record.path, std::move(arrival));
}

// True if the winner's writer may not have seen `loser`, although its context says so. A virtual
// machine that was reverted to a snapshot uses dots twice (a *fork*), so the context may mean
// another version. If the loser was overwritten on purpose after all, the node that did it resolves
// the conflict.
bool Ledger::may_be_unseen(const Record& loser, const Record& winner) const {
  if (winner.base == loser.content.hash || !worth_a_conflict(winner.content, loser.content))
    return false;
  if (!loser.revision && env_.load(kForkedActorKey) == loser.dot.actor.view()) return true;
  // No fork is proven, but this node may have used the loser's dot twice: see UnverifiedDots.
  return RULE(unverified_loser_is_listed, unverified_dots.contains(origin_of(loser).dot) &&
                                              winner.dot.actor != env_.options.actor &&
                                              !same_data(winner.content, loser.content));
}

// Returns whether `record` has become the entry's live version.
//
// Example: A and B both have A:1. A writes A:2, and a second later B writes B:1; both have the
// context {A:1}. B:1 is later, so it lives on every node. Its context lacks A:2, so A:2 becomes a
// conflict. Had B edited after A:2 arrived, its context would be {A:2}, and nothing would be
// listed.
bool Ledger::merge_into(PathEntry& entry, const Record& record) {
  Merged merged = entry.live ? merge(*entry.live, record) : Merged{.incoming_wins = true};
  // After a fork the contexts cannot be trusted, so the loser is listed rather than dropped.
  merged.loser_unseen |= RULE(forked_loser_is_listed, entry.live && merged.incoming_wins &&
                                                          may_be_unseen(*entry.live, record));
  if (merged.loser_unseen && merged.incoming_wins) conflicts.open(*entry.live, record);
  if (merged.loser_unseen && !merged.incoming_wins) conflicts.open(record, *entry.live);
  conflicts.resolve_overwritten_by(record);
  if (!merged.incoming_wins) return false;
  if (entry.pending() && live_kind(entry) == Kind::file &&
      entry.live->content.hash != record.content.hash)
    env_.post(record.folder, record.path, ContentSuperseded{entry.live->content.hash});
  if (record.folder != kClusterFolder && (entry.live || record.content.kind != Kind::deleted)) {
    if (entry.live) log.sign(*entry.live);  // a new local version may not have been signed yet
    VersionReplaced replaced;
    replaced.folder_bytes = index_.counts(record.folder).bytes;
    replaced.versions =
        std::make_shared<std::pair<std::optional<Record>, Record>>(std::move(entry.live), record);
    env_.post(record.folder, record.path, std::move(replaced));
  }
  entry.live = record;
  return true;
}

void Ledger::store(const Record& record, const PathEntry& entry) {
  CHECK(entry.live && !newer(record, *entry.live), record.path);
  CHECK(is_consistent(entry), record.path);
  index_.put(record.folder, record.path, entry);
  if (record.folder != kClusterFolder) return;
  value_paths.on_stored(record.path, entry);
  if (record.path.starts_with("members/") || record.path.starts_with("gone/")) members.invalidate();
  if (record.path.starts_with("actors/")) members.keep_name(record.content.target);
  env_.emit(MembersChanged{});
}

// Carries the loser's changes of attributes over to the winner, so that a chmod that removes
// permissions takes effect even if it loses. Every node that merges the two versions writes an
// equal revision. Those revisions have seen both versions, so they cause no further ones.
void Ledger::keep_attributes(const Record& loser) {
  if (loser.content.kind == Kind::directory || loser.content.kind == Kind::deleted)
    narrow_revived_mode(loser);
  if (!loser.revision) return;
  const PathEntry entry = get(loser.folder, loser.path);
  auto merged = merge_attributes(*entry.live, loser);
  if (!merged) return;
  Draft draft(*entry.live);
  draft.follow(loser);
  draft.record.content = std::move(merged->content);
  draft.record.revision = merged->revision;
  draft.changes_mode = merged->joins_modes;
  if (draft.record.cause != Cause::revival) draft.record.cause = Cause::merge;
  draft.keeps_hold = true;
  write(std::move(draft), entry);
}

// When no member has a version's bytes any more, its writer replaces it by a *stand-in*
// (Cause::loss). If a power loss has also taken the writer's previous file, the stand-in is a
// tombstone. Returns true if this disk still has that previous file.
static bool has_better_stand_in(const PathEntry& entry) {
  const Content& here = entry.disk->state.content;
  return has_tombstone(entry) && entry.pending() && needs_bytes(here) &&
         here.hash != entry.live->base && entry.live->context.covers(origin_of(*entry.disk).dot);
}

// Publishes a file again whose bytes were given up for lost while this node was away. The new
// version has not seen the stand-in, so the stand-in's bytes are kept as a conflict.
void Ledger::undo_loss(FolderId folder, const std::string& path) {
  const PathEntry entry = get(folder, path);
  if (!entry.live || entry.live->cause != Cause::loss || !shows_version(entry)) return;
  const DiskState& here = entry.disk->state;
  // The previous file is a better substitute for a lost overwrite than a deletion is.
  if (RULE(earlier_file_stands_in,
           has_better_stand_in(entry) && !policy_of(folder).receive_only())) {
    Draft stand_in(folder, path, here.content);
    stand_in.follow(*entry.live);
    stand_in.record.base = entry.live->base;
    stand_in.record.cause = Cause::loss;
    stand_in.written_ms = Draft::kEarliest;
    stand_in.on_disk = here;
    return write(std::move(stand_in), entry);
  }
  // The stand-in stays, unless this disk has exactly the lost bytes, and may publish them.
  if (RULE(only_lost_bytes_undo_loss, !needs_bytes(here.content) ||
                                          here.content.hash != entry.live->base ||
                                          policy_of(folder).receive_only()))
    return;
  Draft draft(folder, path, here.content);
  draft.overwrite(*entry.disk);
  draft.date_after(entry.live->hlc);
  draft.written_ms = Draft::kEarliest;  // so that it loses to any real write since the loss
  draft.on_disk = here;
  env_.info(env_.shown(folder, path) + ": was given up as lost, but this server has it");
  write(std::move(draft), entry);
}

// Bounds the size of a version's context, which gains an entry for every run of a node that writes
// the path. The oldest runs are dropped first, and each node's latest run last. At worst, a version
// of a dropped run is later listed as a needless conflict.
void Ledger::prune_context(VersionVector& context) const {
  if (context.entries().size() <= kMaxContextActors) return;
  struct Run {
    VersionVector::Entry seen;
    NodeId node;
    Hlc began;
  };
  std::vector<Run> runs;
  std::map<NodeId, Hlc> latest;
  for (const auto& seen : context.entries()) {
    const auto certificate = get(kClusterFolder, actor_path(seen.actor)).live;
    const Run run{seen, members.node_of(seen.actor), certificate ? certificate->hlc : Hlc{}};
    latest[run.node] = std::max(latest[run.node], run.began);
    runs.push_back(run);
  }
  std::ranges::sort(runs, std::greater(), [&](const Run& run) {
    return std::pair(run.began == latest.at(run.node), run.began);
  });
  runs.resize(kMaxContextActors * 3 / 4);
  context = {};
  for (const Run& run : runs) context.raise(run.seen.actor, run.seen.seq);
}

// True if a tombstone with this timestamp is old enough to be collected. The GcWatermark (the log
// positions up to which members collect tombstones) alone does not prove that, because a hostile
// member can announce any watermark.
bool Ledger::is_old(Hlc time) const {
  return time.epoch() < clock.epoch() || time.ms() + kTombstoneMs < env_.now.wall_ms;
}

void Ledger::collect(const Record& live) {
  // In the cluster's metadata, only the tombstones of members that were dropped from the list are
  // collected: if such a record comes back by mistake, it is simply dropped again. Other values
  // must stay deleted.
  const bool may_go = live.folder != kClusterFolder || is_at_or_below(live.path, "members") ||
                      is_at_or_below(live.path, "away");
  if (live.content.kind != Kind::deleted || !may_go || !is_old(live.hlc) ||
      !gc_watermark.held().covers(live.dot) || get(live.folder, live.path).disk ||
      !index_.open_conflicts_of(live.folder, live.path).empty())
    return;
  index_.erase(live.folder, live.path);
}

void Ledger::delete_if_collected(const Record& version) {
  if (version.content.kind != Kind::deleted && version.folder != kClusterFolder &&
      gc_watermark.held().covers(version.dot) && version.hlc.epoch() <= clock.epoch() &&
      version.hlc.ms() + kTombstoneMs < env_.now.wall_ms && !get(version.folder, version.path).live)
    repeat_deletion(version);
}

void Ledger::collect(const Conflict& conflict) {
  if (conflict.resolved && is_old(conflict.detected) && gc_watermark.held().covers(conflict.dot))
    index_.erase_conflict(conflict);
}

void Ledger::resolve_if_collected(const Conflict& conflict) {
  const Record& loser = conflict.loser;
  if (!conflict.resolved && gc_watermark.held().covers(conflict.dot) &&
      conflict.detected.ms() + kTombstoneMs < env_.now.wall_ms &&
      !index_.conflict(loser.folder, loser.path, loser.dot))
    conflicts.resolve(conflict);
}

void Ledger::dispose(const PathEntry& entry) {
  CHECK(has_tombstone(entry) && !entry.disk);
  CHECK(env_.disposable.contains(entry.live->folder) &&
        gc_watermark.disposed().covers(entry.live->dot));
  index_.erase(entry.live->folder, entry.live->path);
}

// True for a file that a server has found after a power loss, without any record of it, and that is
// old enough to have been deleted and forgotten by the others. Such a version has no date.
static bool is_old_orphan(const Record& record, std::uint64_t now_ms) {
  const std::int64_t age_ms =
      static_cast<std::int64_t>(now_ms) - record.content.mtime_ns / 1'000'000;
  return record.hlc.ms() == 0 && record.context.empty() &&
         std::chrono::milliseconds(age_ms) >= kDisposeAfter;
}

// For a record whose path the index does not have: true if it continues a session file that was
// deleted here, and whose tombstone has been erased. A server that was away may have touched or
// edited that file, or may have found it in a backup or after a power loss.
bool Ledger::follows_disposed_file(const Record& record) const {
  const VersionVector& disposed = gc_watermark.disposed();
  if (!env_.disposable.contains(record.folder) || record.content.kind != Kind::file ||
      disposed.empty())
    return false;
  if (record.revision) return disposed.covers(record.revision->origin.dot);
  const auto was_held = [&](const auto& seen) { return disposed.get(seen.actor) >= seen.seq; };
  return is_old_copy(record) ||
         RULE(power_loss_revives_no_session, is_old_orphan(record, env_.now.wall_ms)) ||
         (!record.base.is_zero() && std::ranges::any_of(record.context.entries(), was_held));
}

void Ledger::repeat_deletion(Record version) {
  // Do not adopt a peer's context. A hostile peer could name versions there that are still on their
  // way, and the tombstone would then delete them without a conflict.
  if (version.content.kind != Kind::deleted) version.context = {};
  if (revises_old_version(version, gc_watermark))
    version.context.raise(version.revision->origin.dot);
  Draft tombstone(version.folder, version.path);
  tombstone.follow(version);
  tombstone.record.cause = Cause::repeat;
  tombstone.written_ms = Draft::kEarliest;
  tombstone.keeps_hold = true;
  write(std::move(tombstone), get(version.folder, version.path));
}

void Ledger::replace_signature(FolderId folder, const std::string& path, const Content& old,
                               const Hash128& hash, const Signature* signature) {
  const bool is_overwrite = old.kind == Kind::file && old.hash != hash;
  if (signature && is_delta_likely(signature->file_bytes, signature->block_bytes, is_overwrite))
    index_.put_signature(hash, *signature);
  if (old.hash == hash || old.size < limits::signature_min_file_bytes) return;
  auto others = index_.paths_with(folder, old.hash, 2);
  std::erase(others, path);
  if (others.empty()) index_.drop_signature(old.hash);
}

}  // namespace syncline::core
