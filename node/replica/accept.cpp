#include <algorithm>

#include "node/replica/impl.h"
#include "protocol/merge.h"
#include "protocol/planted_fault.h"

namespace syncline {

// A context covers all earlier versions of an actor, those too that lost unseen: the base tells
// what was really there.
static bool overwrites(const Record& by, const Record& loser) {
  return by.context.covers(loser.dot) && !by.base.is_zero() && by.base == loser.content.hash;
}

// Why no version can be restored at `target`; empty: it can. What gave way there, or became a
// directory, nobody would find among the conflicts, but for the version that has won at the
// conflict's `own` path.
static std::string in_the_way(const Index& index, FolderId folder, const std::string& target,
                              const std::string& own) {
  const auto kind_at = [&](std::string_view path) {
    const auto entry = index.get(folder, path);
    if (entry && entry->live && entry->live->content.kind != Kind::deleted)
      return entry->live->content.kind;
    return entry && entry->disk ? entry->disk->state.content.kind : Kind::deleted;
  };
  for (std::string_view above = parent_path(target); !above.empty(); above = parent_path(above)) {
    const Kind kind = kind_at(above);
    if (kind != Kind::deleted && kind != Kind::directory)
      return std::string(above) + " is no directory; choose another path with --as";
  }
  const Kind kind = kind_at(target);
  if (kind == Kind::directory && index.has_live_child(folder, target))
    return target + " is a directory with files in it; choose another path with --as";
  return kind != Kind::deleted && target != own ? target + " is there already; choose another path"
                                                : "";
}

// The directory that a repair puts in the place of `was`.
static Content repair_content(const Record& was) {
  return {.kind = Kind::directory,
          .mode = 0755,
          .mtime_ns = static_cast<std::int64_t>(was.hlc.ms()) * 1'000'000};
}

Hlc Replica::Impl::next_time(Hlc above) {
  clock.observe(above);
  return clock.tick(now.wall_ms);
}

Dot Replica::Impl::next_dot() {
  if (own_seq == 0 && planted(Fault::counter_restored))
    own_seq = pushed_seq = index.vector().get(options.actor);
  if (own_seq == 0) {
    // The first thing an actor says is whose it is, so that conflicts can name the node.
    own_seq = 1;
    Record who{.folder = kClusterFolder, .path = "actors/" + to_hex(options.actor)};
    who.content = {.kind = Kind::value, .target = options.actor_certificate};
    who.dot = {options.actor, 1};
    who.hlc = clock.tick(now.wall_ms);
    index.put(kClusterFolder, who.path, PathEntry{who, std::nullopt});
    push.push_back({std::move(who), std::nullopt});
  }
  if (planted(Fault::dot_used_again) && own_seq % 4 == 3) --own_seq;
  const Dot dot{options.actor, ++own_seq};
  index.advance(options.actor, own_seq);
  guard.wrote(own_seq);
  schedule_announcements(options.actor);
  return dot;
}

// Gives a new version its dot, and bounds its context, to which every run of a node that writes
// here adds an actor. Forgotten are the runs of long ago, never a node's latest one before those:
// should somebody still come with a version of theirs, it is listed once too often.
void Replica::Impl::stamp(Record& record) {
  record.dot = next_dot();
  const auto& seen = record.context.entries();
  if (seen.size() <= tuning::context_max) return;
  struct Run {
    VersionVector::Entry seen;
    NodeId node;
    Hlc began;
    bool latest = true;
  };
  std::vector<Run> runs;
  std::map<NodeId, Hlc> latest;
  for (const VersionVector::Entry& e : seen) {
    const auto who = index.get(kClusterFolder, "actors/" + to_hex(e.actor));
    runs.push_back({e, node_of(e.actor), who && who->live ? who->live->hlc : Hlc{}});
    latest[runs.back().node] = std::max(latest[runs.back().node], runs.back().began);
  }
  for (Run& run : runs) run.latest = run.began == latest.at(run.node);
  std::ranges::sort(runs, [](const Run& a, const Run& b) {
    return std::tuple(a.latest, a.began) > std::tuple(b.latest, b.began);
  });
  runs.resize(tuning::context_kept);
  record.context = {};
  for (const Run& run : runs) record.context.raise(run.seen.actor, run.seen.seq);
}

void Replica::Impl::accept(Record record, std::optional<Entries::Attachment> attachment,
                           const NodeId& from) {
  clock.observe(record.hlc);
  const FolderId folder = record.folder;
  const std::string path = record.path;
  PathEntry entry = index.get(folder, path).value_or(PathEntry{});
  Merged merged{.incoming_wins = true};
  if (entry.live) {
    if (entry.live->dot == record.dot || undo_needless_repair(record, entry)) return;
    merged = merge(*entry.live, record);
    const Record& winner = merged.incoming_wins ? record : *entry.live;
    if (merged.loser_unseen) raise_conflict(merged.incoming_wins ? *entry.live : record, winner);
    if (attachment && attachment->encoding == Encoding::raw && !merged.incoming_wins)
      keep_listed(record, std::move(attachment->bytes));
  }
  resolve_dominated(record);
  if (!merged.incoming_wins) return;
  // If this undoes a repair, the removal of the entries is probably on its way. A second repair
  // waits until an apply fails: at once, two nodes would answer each other without end.
  const bool undoes_repair = entry.live && record.content.kind != Kind::directory &&
                             record.hlc <= entry.live->hlc.next() &&
                             index.has_live_child(folder, path);
  drop_replaced(entry, record.content);
  entry.live = record;
  if (!heal_unpublished(entry) && !adopt_time(entry)) entry.held = due_hold(folder, path, entry);
  index.put(folder, path, entry);
  if (folder == kClusterFolder) {
    members_known = members_known && !path.starts_with("members/") && !path.starts_with("gone/");
    effects.push_back(MembersChanged{});
    return;
  }
  if (!undoes_repair) repair_around(folder, path);
  if (attachment && record.content.kind == Kind::directory) {
    hear_rename({folder, path}, std::string(BytesView(attachment->bytes)));
    attachment.reset();
  }
  if (!renames.empty()) heard_in_rename(record);
  std::optional<SharedBytes> raw, delta;
  if (attachment) {
    (attachment->encoding == Encoding::raw ? raw : delta) = std::move(attachment->bytes);
  }
  if (raw) keep_listed(record, *raw);  // the repair may have made a loser of it
  accepted.push_back({{folder, path},
                      record.content.kind == Kind::directory,
                      record.dot,
                      from,
                      std::move(raw),
                      std::move(delta)});
  path_changed(folder, path);
}

// Once all of a message is known: a renamed file's new path and its old one come together. A
// directory is made before what is in it, which may have been looked at first.
void Replica::Impl::start_accepted() {
  std::ranges::stable_partition(accepted, &Accepted::is_directory);
  for (Accepted& a : std::exchange(accepted, {})) {
    const PathEntry* entry = index.peek(a.key.folder, a.key.path);
    const bool fits = entry && entry->live && entry->live->dot == a.dot;
    const bool is_gone = fits && !entry->disk && entry->live->content.kind == Kind::deleted;
    start_work(a.key.folder, a.key.path, a.from, fits ? std::move(a.bytes) : std::nullopt,
               fits ? std::move(a.delta) : std::nullopt);
    // A loss of power may have left a directory that was made for it, and taken it: now that one
    // has nothing to hold.
    if (is_gone) drop_made_parent(a.key.folder, std::string(parent_path(a.key.path)));
  }
}

// If the version has lost and is listed: its bytes came with it, and may be nowhere else by
// tomorrow.
void Replica::Impl::keep_listed(const Record& record, SharedBytes bytes) {
  if (index.counts(record.folder).open_conflicts == 0) return;
  const auto listed = index.conflict(record.folder, record.path, record.dot);
  if (!listed || listed->resolved || !owns(record.folder)) return;
  const Hash128& hash = record.content.hash;
  start_job(record.folder, "#" + to_hex(hash), false,
            StageVersionJob{hash, record.content.size, std::move(bytes)});
}

void Replica::Impl::accept(Conflict entry, const NodeId&) {
  clock.observe(entry.loser.hlc);
  const auto known = index.conflict(entry.loser.folder, entry.loser.path, entry.loser.dot);
  if (known && !newer(entry, *known) && !planted(Fault::resolution_undone)) return;
  index.put_conflict(entry);
  if (entry.resolved) {
    if (!known || !known->resolved) ensure_version(entry);
    return;
  }
  if (known) return;
  // Who lists it may have found its bytes: who said before that he has not is asked again.
  vain_rounds.erase(entry.loser.content.hash);
  if (const auto fetch = fetches.find(entry.loser.content.hash); fetch != fetches.end())
    fetch->second.refused.clear();
  if (was_replaced_here(entry.loser.dot)) return resolve(entry);
  // The entry may have come after the version that makes it void.
  const auto live = index.get(entry.loser.folder, entry.loser.path);
  if (live && live->live) resolve_dominated(*live->live);
  resolve_dominated(entry.loser);
  for (const Conflict& c : index.conflicts_of(entry.loser.folder, entry.loser.path)) {
    if (overwrites(c.loser, entry.loser)) resolve_dominated(c.loser);
  }
  ensure_version(entry);
}

bool Replica::Impl::accept_own(Record record, PathEntry entry, std::optional<OnDisk> disk,
                               std::optional<Entries::Attachment> attachment) {
  const FolderId folder = record.folder;
  const std::string path = record.path;
  Merged merged{.incoming_wins = true};
  if (entry.live) {
    merged = merge(*entry.live, record);
    if (merged.loser_unseen) {
      if (merged.incoming_wins)
        raise_conflict(*entry.live, record);
      else
        raise_conflict(record, *entry.live);
    }
  }
  resolve_dominated(record);
  remember_replaced(record, entry);
  if (merged.incoming_wins) drop_replaced(entry, record.content);
  entry.disk = std::move(disk);
  if (merged.incoming_wins) entry.live = record;
  entry.held = Held::no;
  entry.held = due_hold(folder, path, entry);
  index.put(folder, path, entry);
  if (merged.incoming_wins) push_own(std::move(record), std::move(attachment));
  if (folder != kClusterFolder) {
    repair_around(folder, path);
    start_work(folder, path);
    path_changed(folder, path);
  }
  return merged.incoming_wins;
}

// The push goes by dots, and raise_conflict() may have written after the record got its own.
void Replica::Impl::push_own(Record record, std::optional<Entries::Attachment> attachment) {
  const auto place = std::find_if(push.rbegin(), push.rend(), [&](const Entries::Item& i) {
    return std::visit([](const auto& e) { return e.dot.seq; }, i.entry) < record.dot.seq;
  });
  push.insert(place.base(), {std::move(record), std::move(attachment)});
}

// What overwrote a version may itself be overwritten before anybody else has heard of it: then only
// this node can tell that the first one was seen, should it lose to something else meanwhile.
void Replica::Impl::remember_replaced(const Record& by, const PathEntry& entry) {
  if (!entry.disk || entry.disk->dot.seq == 0 || by.base.is_zero() ||
      by.base != entry.disk->state.content.hash)
    return;
  replaced_here.push_back(entry.disk->dot);
  if (replaced_here.size() > tuning::replaced_max) replaced_here.pop_front();
}

void Replica::Impl::raise_conflict(const Record& loser, const Record& winner) {
  if (loser.folder == kClusterFolder) return;
  if (index.conflict(loser.folder, loser.path, loser.dot) || was_replaced_here(loser.dot)) return;
  // Its news may come late, after those of the version that overwrote it, and that one may have
  // lost as well.
  const auto others = index.conflicts_of(loser.folder, loser.path);
  if (std::any_of(others.begin(), others.end(),
                  [&](const Conflict& c) { return overwrites(c.loser, loser); }))
    return;
  Conflict entry{.loser = loser,
                 .winner = winner.dot,
                 .detected = Hlc::at_ms(now.wall_ms),
                 .resolved = false,
                 .dot = next_dot()};
  index.put_conflict(entry);
  push.push_back({entry, std::nullopt});
  ensure_version(entry);
}

void Replica::Impl::resolve(Conflict entry) {
  entry.resolved = true;
  entry.dot = next_dot();
  index.put_conflict(entry);
  push.push_back({entry, std::nullopt});
  ensure_version(entry);
}

// What somebody overwrote after having seen it needs no entry any more. Every node comes to the
// same: a resolved entry stays so.
void Replica::Impl::resolve_dominated(const Record& by) {
  if (planted(Fault::dominated_listed)) return;
  if (by.folder == kClusterFolder || index.counts(by.folder).open_conflicts == 0) return;
  for (const Conflict& c : index.conflicts_of(by.folder, by.path)) {
    if (!c.resolved && overwrites(by, c.loser)) resolve(c);
  }
}

// The tree must be a tree: what is live needs directories above it. The repair's content and time
// are functions of the records alone, so that nodes making it at once agree, and any real write of
// the path wins over it.
void Replica::Impl::repair_around(FolderId folder, const std::string& path, unsigned depth) {
  // A node that takes nothing over leaves it to the others.
  if (path == kRootPath || is_own_path(path) || depth > limits::path_bytes ||
      mode(folder) == FolderMode::send_only)
    return;
  const PathEntry* entry = index.peek(folder, path);
  if (!entry || !entry->live) return;
  const Kind kind = entry->live->content.kind;
  if (kind != Kind::directory && has_synced_child(folder, path)) {
    make_directory(folder, path, depth);
    return;
  }
  if (kind == Kind::deleted || is_ignored(folder, path, kind)) return;
  // The directories in between may have no records: who made them may have lost them before he
  // told.
  for (std::string_view parent = parent_path(path); !parent.empty(); parent = parent_path(parent)) {
    const PathEntry* above = index.peek(folder, parent);
    if (!above || !above->live) continue;
    if (above->live->content.kind != Kind::directory)
      make_directory(folder, std::string(parent), depth + 1);
    return;
  }
}

// Returns whether a live path below `directory` needs it. An ignored path does not: its record
// stays live when the application removes it.
bool Replica::Impl::has_synced_child(FolderId folder, const std::string& directory) const {
  constexpr std::size_t page_entries = 256;
  if (!index.has_live_child(folder, directory)) return false;
  if (!has_rules(folder)) return true;
  for (std::string after;;) {
    const auto page = index.below(folder, directory, after, page_entries);
    if (page.empty()) return false;
    for (const auto& [path, entry] : page) {
      const Kind kind = entry.live ? entry.live->content.kind : Kind::deleted;
      if (kind != Kind::deleted && !is_ignored(folder, path, kind)) return true;
    }
    after = page.back().first;
  }
}

// Logs of different actors arrive in any order. A peer that hears of a directory's removal before
// the removal of its entries repairs the directory. If `repair` is such a record and nothing below
// is live here, writes the replaced version again and returns true. If something below is live
// after all, whoever knows of it repairs once more.
bool Replica::Impl::undo_needless_repair(const Record& repair, const PathEntry& entry) {
  const Record& was = *entry.live;
  const bool is_repair = was.content.kind != Kind::directory && repair.hlc == was.hlc.next() &&
                         repair.content == repair_content(was) && !repair.context.covers(was.dot);
  if (!is_repair || mode(was.folder) == FolderMode::receive_only ||
      index.has_live_child(was.folder, was.path))
    return false;
  const bool is_tombstone = was.content.kind == Kind::deleted;
  // Only its writer renews a file or link, so that there is one new version and its bytes exist.
  if (!is_tombstone && (entry.behind() || node_of(was.dot.actor) != options.self)) return false;
  Record again = was;
  again.context.raise(was.dot);
  again.context.raise(repair.dot);
  again.hlc = repair.hlc.next();
  clock.observe(again.hlc);
  stamp(again);
  std::optional<OnDisk> disk = entry.disk;
  if (!is_tombstone) {
    again.base = was.content.hash;  // ends the conflict that the repair has listed
    disk = OnDisk{disk->state, again.dot, again.context, again.hlc};
  }
  accept_own(std::move(again), entry, std::move(disk), std::nullopt);
  return true;
}

void Replica::Impl::make_directory(FolderId folder, const std::string& path, unsigned depth) {
  PathEntry entry = *index.get(folder, path);
  const Record was = *entry.live;
  Record repair{.folder = folder, .path = path};
  repair.content = repair_content(was);
  // It has not "seen" what it replaces: the merge then lists a file that had to give way, the same
  // entry on every node.
  repair.context = was.context;
  repair.hlc = was.hlc.next();
  stamp(repair);
  clock.observe(repair.hlc);
  if (merge(was, repair).loser_unseen) raise_conflict(was, repair);
  drop_replaced(entry, repair.content);
  entry.live = repair;
  entry.held = due_hold(folder, path, entry);
  index.put(folder, path, entry);
  push_own(std::move(repair), std::nullopt);
  start_work(folder, path);
  repair_around(folder, path, depth + 1);
}

// ---- requests
// -------------------------------------------------------------------------------------------------------------

Status Replica::drop_conflict(FolderId folder, const std::string& path, const Dot& loser, Now now) {
  impl_->now = now;
  const auto entry = impl_->index.conflict(folder, path, loser);
  if (!entry || entry->resolved) return fail(Error::Code::not_found, "no such open conflict");
  impl_->resolve(*entry);
  return {};
}

Status Replica::restore_conflict(FolderId folder, const std::string& path, const Dot& loser,
                                 const std::string& as, Now now) {
  Impl& r = *impl_;
  r.now = now;
  const auto conflict = r.index.conflict(folder, path, loser);
  if (!conflict || conflict->resolved) return fail(Error::Code::not_found, "no such open conflict");
  const std::string target = as.empty() ? path : as;
  if (!is_canonical_path(target) || target == kRootPath)
    return fail(Error::Code::invalid, "not a path inside the folder: " + target);
  if (r.mode(folder) == FolderMode::receive_only)
    return fail(Error::Code::refused, "this node only receives: restore it on another one");
  if (r.is_ignored(folder, target, conflict->loser.content.kind))
    return fail(Error::Code::refused, target + " is ignored by " + std::string(kIgnoreFile));
  if (std::string why = in_the_way(r.index, folder, target, path); !why.empty())
    return fail(Error::Code::refused, std::move(why));
  PathEntry entry = r.index.get(folder, target).value_or(PathEntry{});
  Record record = conflict->loser;
  record.path = target;
  record.context = {};
  record.base = {};
  // What has not come to this disk nobody has seen who restores something over it: it is to be
  // listed in its turn.
  if (entry.live && !entry.behind()) {
    record.context = entry.live->context;
    record.context.raise(entry.live->dot);
  } else if (entry.disk && entry.disk->dot.seq > 0) {
    record.context = entry.disk->context;
    record.context.raise(entry.disk->dot);
  }
  // Only on its own path does the restored version stand for the loser; elsewhere it is a copy, and
  // this path's entry is resolved as such.
  if (target == path) {
    record.context.merge(conflict->loser.context);
    record.context.raise(loser);
  }
  record.hlc = r.next_time(entry.live ? entry.live->hlc : Hlc{});
  r.stamp(record);
  if (record.content.kind == Kind::file) r.kept.emplace(folder, record.content.hash);
  const std::optional<OnDisk> disk = entry.disk;
  r.accept_own(std::move(record), std::move(entry), disk, std::nullopt);
  const auto still = r.index.conflict(folder, path, loser);
  if (still && !still->resolved) r.resolve(*still);
  return {};
}

}  // namespace syncline
