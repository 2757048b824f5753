#include "node/replica/ledger/ledger.h"

#include <algorithm>

#include "protocol/arrival.h"
#include "protocol/former_directory.h"
#include "protocol/member.h"
#include "protocol/merge.h"
#include "protocol/metadata.h"

namespace syncline::core {

Ledger::Ledger(Env& env, Index& index)
    : members(env),
      clock(env),
      guard(index, env.options),
      log(env, index, clock, guard),
      conflicts(env, index, log, members),
      horizon(env),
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

void Ledger::set(FolderId folder, const std::string& path, const PathEntry& entry) {
  index_.put(folder, path, entry);
  env_.post(folder, path, PathChanged{});
}

Hlc Ledger::time_of(const Draft& draft) {
  if (draft.written_ms) return std::max(draft.record.hlc.next(), clock.at(*draft.written_ms));
  clock.observe({draft.record.hlc.value + kWriteMargin});
  return clock.tick();
}

void Ledger::write(Draft draft, PathEntry entry) {
  Record& record = draft.record;
  record.hlc = time_of(draft);
  clock.observe(record.hlc);
  record.dot = log.next_dot();
  prune_context(record.context);
  if (entry.live && record.content.kind != Kind::directory) {
    if (auto directory = last_directory(*entry.live)) remember_directory(record, *directory);
  }
  set_found_ms(record, draft.is_found ? std::optional(env_.now.wall_ms) : std::nullopt);
  const bool defers_signature = draft.on_disk || draft.defers_signature;
  if (!defers_signature) log.sign(record);  // the applier is about to copy it
  const bool wins = merge_into(entry, record);
  if (shows_version(entry) && !record.base.is_zero() &&
      record.base == entry.disk->state.content.hash)
    conflicts.remember_overwritten(entry.disk->dot);
  if (draft.on_disk) entry.disk = as_version(*draft.on_disk, record);
  if (draft.on_disk && !draft.on_disk->present()) entry.disk.reset();
  if (!draft.keeps_hold) entry.held = Held::no;
  entry.held = policy_of(record.folder).hold_for(record.path, entry);
  store(record, entry);
  repair_tree(record.folder, record.path);
  env_.post(record.folder, record.path, PathChanged{});
  if (wins && defers_signature) log.defer_signature(record.dot);
  if (wins) log.append({std::move(record), std::move(draft.attachment)});
}

void Ledger::put_value(const std::string& path, const std::optional<Bytes>& value) {
  const PathEntry entry = get(kClusterFolder, path);
  Draft draft(kClusterFolder, path);
  if (value) draft.record.content = {.kind = Kind::value, .target = *value};
  if (entry.live && entry.live->content == draft.record.content) return;
  if (entry.live) draft.follow(*entry.live);
  write(std::move(draft), entry);
}

Bytes Ledger::value(const std::string& path) const {
  const PathEntry* entry = index_.peek(kClusterFolder, path);
  return entry && entry->live ? entry->live->content.target : Bytes();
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
  if (entry.live && (entry.live->dot == record.dot || undo_needless_repair(record, entry))) return;
  // If this undoes a repair, the removal of the entries is probably on its way. A second repair
  // waits until an apply fails: at once, two nodes would answer each other without end.
  const bool undoes_repair = entry.live && record.content.kind != Kind::directory &&
                             record.hlc <= entry.live->hlc.next() &&
                             index_.has_live_child(record.folder, record.path);
  const bool unseen_version_meets_tombstone =
      record.content.kind == Kind::deleted
          ? exists(entry) && !record.context.covers(entry.live->dot)
          : has_tombstone(entry);
  std::optional<Content> unseen_directory;
  if (live_kind(entry) == Kind::directory && !record.context.covers(entry.live->dot))
    unseen_directory = entry.live->content;
  const Content replaced =
      entry.held == Held::unpublished && entry.live ? entry.live->content : Content{};
  const bool wins = merge_into(entry, record);
  if (wins) {
    const Policy policy = policy_of(record.folder);
    release_if_outdated(entry, replaced);
    if (!release_if_equal(entry) && !policy.adopt_directory_time(entry))
      entry.held = policy.hold_for(record.path, entry);
    store(record, entry);
    if (!undoes_repair) repair_tree(record.folder, record.path);
    if (unseen_directory) keep_closed(record.folder, record.path, *std::move(unseen_directory));
  }
  // On nodes that have collected the tombstone, the version has won.
  if (unseen_version_meets_tombstone && has_tombstone(entry) && horizon.covers(entry.live->dot))
    repeat_deletion(*entry.live);
  VersionArrived arrival{record.content.kind, {record.dot, sender}};
  Payload& payload = arrival.payload;
  if (attachment && record.content.kind == Kind::directory)
    arrival.renamed_from = BytesView(attachment->bytes);
  else if (attachment)
    (attachment->encoding == Encoding::raw ? payload.bytes : payload.delta) =
        std::move(attachment->bytes);
  // The version may have lost the merge, or a repair. Its bytes may be nowhere else tomorrow.
  if (payload.bytes && conflicts.find_open(record.folder, record.path, record.dot))
    env_.post(record.folder, record.path, LoserArrived{record.content, *payload.bytes});
  if (wins) env_.post(record.folder, record.path, std::move(arrival));
}

// Returns whether `record` has become the entry's live version.
bool Ledger::merge_into(PathEntry& entry, const Record& record) {
  const Merged merged = entry.live ? merge(*entry.live, record) : Merged{.incoming_wins = true};
  if (merged.loser_unseen && merged.incoming_wins) conflicts.open(*entry.live, record.dot);
  if (merged.loser_unseen && !merged.incoming_wins) conflicts.open(record, entry.live->dot);
  conflicts.resolve_overwritten_by(record);
  if (!merged.incoming_wins) return false;
  if (entry.pending() && live_kind(entry) == Kind::file &&
      entry.live->content.hash != record.content.hash)
    env_.post(record.folder, record.path, ContentSuperseded{entry.live->content.hash});
  if (record.folder != kClusterFolder && (entry.live || record.content.kind != Kind::deleted)) {
    if (entry.live) log.sign(*entry.live);  // its signature may have been deferred
    auto versions =
        std::make_shared<std::pair<std::optional<Record>, Record>>(std::move(entry.live), record);
    env_.post(record.folder, record.path,
              VersionReplaced{std::move(versions), index_.counts(record.folder).bytes});
  }
  entry.live = record;
  return true;
}

void Ledger::store(const Record& record, const PathEntry& entry) {
  index_.put(record.folder, record.path, entry);
  if (record.folder != kClusterFolder) return;
  if (record.path.starts_with("members/") || record.path.starts_with("gone/")) members.invalidate();
  env_.emit(MembersChanged{});
}

// Every run of a node that writes a path adds an actor to its context. Drops the oldest runs, and
// each node's latest run last. A version of a dropped run may be listed as a needless conflict.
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

void Ledger::repair_tree(FolderId folder, const std::string& path) {
  const Policy policy = policy_of(folder);
  if (folder == kClusterFolder || path == kRootPath || is_own_path(path) || policy.send_only())
    return;
  const PathEntry* entry = index_.peek(folder, path);
  if (!entry || !entry->live) return;
  const Kind kind = live_kind(*entry);
  if (kind != Kind::directory && policy.has_synced_child(path))
    return write_directory(folder, path);
  if (kind == Kind::deleted || policy.ignores(path, kind)) return;
  // The nearest directories may have no records: their maker may have crashed before it told.
  for (auto parent = parent_path(path); !parent.empty(); parent = parent_path(parent)) {
    const PathEntry* above = index_.peek(folder, parent);
    if (!above || !above->live) continue;
    if (live_kind(*above) != Kind::directory) write_directory(folder, parent);
    return;
  }
}

// Depends on the record alone, so that nodes which repair at the same time agree.
static Content repair_content(const Record& replaced) {
  Content content = last_directory(replaced).value_or(implicit_directory());
  content.mtime_ns = static_cast<std::int64_t>(replaced.hlc.ms()) * 1'000'000;
  return content;
}

// The repair has not "seen" what it replaces, so the merge lists a file that has to give way.
static Draft repair_of(const Record& replaced, Content directory) {
  Draft repair(replaced.folder, replaced.path, std::move(directory));
  repair.record.base = kRepairedBase;
  repair.record.context = replaced.context;
  repair.date_after(replaced.hlc);
  repair.written_ms = Draft::kEarliest;
  repair.keeps_hold = true;
  return repair;
}

void Ledger::write_directory(FolderId folder, std::string_view path) {
  const PathEntry entry = get(folder, path);
  write(repair_of(*entry.live, repair_content(*entry.live)), entry);
}

// A repair has the rights that the directory's remover knew. `unseen` is a concurrent version, and
// may have closed the directory for the very upload that brings it back. The mode only ever gets
// narrower here, so nodes cannot answer each other without end.
void Ledger::keep_closed(FolderId folder, const std::string& path, Content unseen) {
  constexpr std::uint32_t kGroup = 0070, kGroupAndOthers = 0077;
  const PathEntry entry = get(folder, path);
  const Content& repaired = entry.live->content;
  if (entry.live->base != kRepairedBase || repaired.kind != Kind::directory ||
      (repaired.mode & ~unseen.mode & kGroupAndOthers) == 0 || metadata_of(unseen).mode_assumed ||
      policy_of(folder).send_only())
    return;
  unseen.mode &= repaired.mode | ~kGroupAndOthers;
  // With another group or ACL, the same bits would let other users in.
  if (unseen.metadata != repaired.metadata) unseen.mode &= ~kGroup;
  unseen.mtime_ns = repaired.mtime_ns;
  Draft closed = repair_of(*entry.live, std::move(unseen));
  closed.date_after_repairs(entry.live->hlc);
  write(std::move(closed), entry);
}

// Logs of different actors arrive in any order. A peer that hears of a directory's removal before
// the removal of its entries repairs the directory. If `repair` is such a record and nothing below
// is live here, writes the replaced version again and returns true. If something below is live
// after all, whoever knows of it repairs once more.
bool Ledger::undo_needless_repair(const Record& repair, const PathEntry& entry) {
  const Record& replaced = *entry.live;
  const bool is_repair = live_kind(entry) != Kind::directory && repair.hlc == replaced.hlc.next() &&
                         repair.content == repair_content(replaced) &&
                         !repair.context.covers(replaced.dot);
  if (!is_repair || policy_of(repair.folder).receive_only() ||
      index_.has_live_child(repair.folder, repair.path))
    return false;
  // A send-only folder applies its own versions, so it must not adopt a removal that it holds back.
  if (entry.behind() && policy_of(repair.folder).send_only()) return false;
  // Only its writer renews a file or link, so that there is one new version and its bytes exist.
  if (exists(entry) && (entry.behind() || !members.is_own(replaced.dot))) return false;
  Draft again(replaced);
  // A context with the repair would cover its actor's earlier versions, and end their conflicts.
  again.date_after(repair.hlc);
  again.written_ms = Draft::kEarliest;
  if (exists(entry)) {
    again.record.base = replaced.content.hash;  // ends the conflict that the repair has listed
    again.on_disk = disk_state(entry);
  }
  write(std::move(again), entry);
  if (live_kind(entry) == Kind::file)
    conflicts.remember_renewal(get(repair.folder, repair.path).live->dot, replaced.dot);
  return true;
}

void Ledger::collect(const Record& live) {
  if (live.content.kind != Kind::deleted || live.folder == kClusterFolder ||
      !horizon.held().covers(live.dot) || get(live.folder, live.path).disk ||
      !std::ranges::all_of(index_.conflicts_of(live.folder, live.path), &Conflict::resolved))
    return;
  index_.erase(live.folder, live.path);
}

void Ledger::delete_if_collected(const Record& version) {
  if (version.content.kind != Kind::deleted && version.folder != kClusterFolder &&
      horizon.held().covers(version.dot) && version.hlc.epoch() <= clock.epoch() &&
      version.hlc.ms() + kTombstoneMs < env_.now.wall_ms && !get(version.folder, version.path).live)
    repeat_deletion(version);
}

// The tombstone beats `version`, and loses to every later write.
void Ledger::repeat_deletion(Record version) {
  // A hostile peer could name versions that are still on their way, to keep them out of conflicts.
  if (version.content.kind != Kind::deleted) version.context = {};
  Draft tombstone(version.folder, version.path);
  tombstone.follow(version);
  tombstone.record.base = kRepeatedBase;
  tombstone.written_ms = Draft::kEarliest;
  tombstone.keeps_hold = true;
  write(std::move(tombstone), get(version.folder, version.path));
}

void Ledger::replace_signature(FolderId folder, const std::string& path, const Content& old,
                               const Hash128& hash, const Signature* signature) {
  if (signature) index_.put_signature(hash, *signature);
  if (old.hash == hash || old.size < limits::signature_min_file_bytes) return;
  auto others = index_.paths_with(folder, old.hash, 2);
  std::erase(others, path);
  if (others.empty()) index_.drop_signature(old.hash);
}

}  // namespace syncline::core
