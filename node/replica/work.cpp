#include <fmt/format.h>

#include <algorithm>
#include <cassert>

#include "node/replica/impl.h"
#include "protocol/planted_fault.h"

namespace syncline {

static bool holds(const DiskState& disk, const Content& content) {
  return disk.content.kind == Kind::file && content.kind == Kind::file &&
         disk.content.hash == content.hash && disk.content.size == content.size;
}

// Begins to bring a path to its live version, unless it is there already, is being worked on, or
// there is no room now (the pending list in the index remembers it).
void Replica::Impl::start_work(FolderId folder, const std::string& path, const NodeId& from,
                               std::optional<SharedBytes> bytes, std::optional<SharedBytes> delta) {
  if (!owns(folder)) return;
  const PathKey key{folder, path};
  const auto entry = index.get(folder, path);
  if (!entry || !entry->pending()) {
    retries.erase(key);
    return;
  }
  const Record& live = *entry->live;
  // What an application does to a file that is still distrusted would pass for the index's not
  // knowing of that file.
  const bool unjudged = index.is_distrusted(folder, path);
  if ((!scanned.contains(folder) || unjudged) && !works.contains(key)) {
    if (!await_look(key, {from, std::move(bytes), std::move(delta), live.dot})) put_off(folder);
    return;
  }
  begin_work(key, *entry, from, std::move(bytes), std::move(delta));
}

// What came for a path that is being worked on.
void Replica::Impl::hold_for_next(Work& work, std::optional<SharedBytes> bytes,
                                  std::optional<SharedBytes> delta, const Dot& dot,
                                  const NodeId& from) {
  held_bytes -= bytes_of(work.next_bytes) + bytes_of(work.next_delta);
  if (held_bytes + bytes_of(bytes) + bytes_of(delta) > tuning::held_bytes_max)
    bytes = delta = std::nullopt;
  held_bytes += bytes_of(bytes) + bytes_of(delta);
  part_from_message(bytes), part_from_message(delta);
  work.next_bytes = std::move(bytes);
  work.next_delta = std::move(delta);
  work.next_dot = dot;
  work.next_from = from;
}

// What is to be deleted may be what others are to be made of: a renamed folder is new names and
// deletions. Those that find no room at once are left for when all new names have been begun; a
// file that is being copied waits for that, but not for ever.
bool Replica::Impl::spare(const PathKey& key, const Record& live, const DiskState& disk) {
  if (live.content.kind != Kind::deleted) return false;
  Pass& pass = passes[key.folder];
  if (crowded_since.contains(key.folder) && !pass.removing) {
    backlog.insert(key.folder);
    ++pass.left;
    return true;
  }
  const bool copied = disk.content.kind == Kind::file && disk.content.size > 0 &&
                      staging.contains(disk.content.hash);
  if (!copied || retries.count(key) >= tuning::spared_times) return false;
  retry_later(key, tuning::spare_again_ms);
  return true;
}

void Replica::Impl::begin_work(const PathKey& key, const PathEntry& entry, const NodeId& from,
                               std::optional<SharedBytes> bytes, std::optional<SharedBytes> delta) {
  const FolderId folder = key.folder;
  const Record& live = *entry.live;
  if (const auto it = works.find(key); it != works.end()) {
    Work& w = it->second;
    if (w.target.dot == live.dot) return;
    if (bytes || delta) hold_for_next(w, std::move(bytes), std::move(delta), live.dot, from);
    return abandon_fetch(key, live.content);
  }
  if (publishing.contains(key) || hold_back(key, entry)) return;
  if (!renames.empty()) {
    const bool waits = await_rename(key, live);
    if (waits && (bytes || delta))
      keep_awaited(key, {from, std::move(bytes), std::move(delta),
                         live.dot});  // their writer may be gone by then
    if (waits || works.contains(key)) return;
  }
  const bool known = entry.disk && entry.disk->state.present();
  if (intents.contains(key) ||
      (known && unread.contains(key))) {  // what it could not read may be an application's work
    effects.push_back(LookAt{folder, key.path});
    return retry_later(key);
  }
  const DiskState disk = entry.disk ? entry.disk->state : DiskState{};
  if (spare(key, live, disk)) return;
  const bool bulk = live.content.kind == Kind::file && live.content.size > limits::range_bytes &&
                    !bytes && !delta && !holds(disk, live.content);
  const std::size_t held = bytes_of(bytes) + bytes_of(delta);
  const std::size_t extra = sought(key) ? tuning::finds_max : 0;  // a reader waits for it
  if (stopped.contains(folder) || works.size() >= tuning::works_max + extra ||
      (bulk && bulk_works >= tuning::bulk_works_max + extra) ||
      held_bytes + held > tuning::held_bytes_max) {
    put_off(folder, bulk);
    return;
  }
  if (!holds(disk, live.content) && lacks_room(key, live.content)) return;
  const auto crowded = crowded_since.find(folder);
  const std::uint64_t heard_ms = from.is_zero() && crowded != crowded_since.end()
                                     ? std::max(crowded->second, started_ms)
                                     : now.mono_ms;
  Work& work = works[key];
  work.since_ms = retries.contains(key) ? retries.since_ms(key) : heard_ms;
  work.target = live;
  work.from = from;
  work.bytes = std::move(bytes);
  work.delta = std::move(delta);
  work.bulk = bulk;
  bulk_works += bulk;
  held_bytes += held;
  next_step(key, work);
}

// Where the content comes from, cheapest first: in hand, on this node, as a delta, from a peer.
void Replica::Impl::next_step(const PathKey& key, Work& work) {
  const Content& content = work.target.content;
  const PathEntry* entry = index.peek(key.folder, key.path);
  const DiskState disk = entry && entry->disk ? entry->disk->state : DiskState{};
  if (content.kind != Kind::file || work.bytes || holds(disk, content))
    return apply_work(key, work);
  if (content.size == 0) {
    work.bytes = SharedBytes();
    return apply_work(key, work);
  }
  if (!take_staging(key, content.hash))
    return;  // another path has it under way; ours is then a copy of that
  if (!work.local_asked) {
    work.local_asked = true;
    work.local_sources = index.paths_with(key.folder, content.hash, 4);
  }
  if (!work.local_sources.empty()) {
    if (take_along(key, work)) return;
    const std::string source = std::move(work.local_sources.back());
    work.local_sources.pop_back();
    return stage_job(key, StageCopyJob{content.hash, content.size, source});
  }
  // (What no conflict needs any more is there until it is dropped: the live version may have taken
  // on the bytes of one that had lost.)
  const Kept version{key.folder, content.hash};
  if (!work.versions_asked &&
      (kept.contains(version) || drops.contains(version) || index.conflict_needs(content.hash))) {
    work.versions_asked = true;
    return stage_job(key, StageCopyJob{content.hash, content.size, ""});
  }
  const bool base_here =
      !work.target.base.is_zero() && disk.content.kind == Kind::file &&
      (disk.content.hash == work.target.base || planted(Fault::base_not_compared));
  if (work.delta && base_here) return patch(key, work);
  Fetch fetch{.purpose = Fetch::For::work, .path = key, .hash = content.hash, .size = content.size};
  if (base_here && !work.delta_asked && content.size >= limits::signature_min_file_bytes) {
    fetch.encoding = Encoding::delta;
    fetch.base = work.target.base;
  }
  work.delta_asked = true;
  start_fetch(std::move(fetch), work.from);
}

bool Replica::Impl::take_staging(const PathKey& key, const Hash128& hash) {
  const auto [it, fresh] = staging.try_emplace(hash, key);
  if (fresh || it->second == key) return true;
  staging_waiters.emplace(hash, key);
  return false;
}

void Replica::Impl::stage_job(const PathKey& key, decltype(FileJob::work) job) {
  const JobId id = start_job(key.folder, "#" + to_hex(works[key].target.content.hash),
                             works[key].bulk, std::move(job));
  work_jobs[id] = key;
}

void Replica::Impl::content_staged(const PathKey& key, const Result<Staged>& result) {
  const auto it = works.find(key);
  if (it == works.end()) return;
  if (!result) {
    if (result.error().code == Error::Code::full)
      return no_room(key, it->second.target.content.size);
    return next_step(key, it->second);  // the next source
  }
  it->second.signature = result->signature;
  apply_work(key, it->second);
}

void Replica::Impl::content_failed(const PathKey& key, std::uint64_t again_ms) {
  retry_later(key, again_ms);
  end_work(key);
}

void Replica::Impl::apply_work(const PathKey& key, Work& work) {
  const auto entry = index.get(key.folder, key.path);
  if (entry &&
      (hold_back(key, *entry) || is_ignored(key.folder, key.path, work.target.content.kind)))
    return end_work(key);  // ignored since
  work.applying = true;
  work.expected = entry && entry->disk ? entry->disk->state : DiskState{};
  const Content& old = work.expected.content;
  // (After a loss of power the members may have yet to say that it is a conflict's.)
  work.keep_displaced = old.kind == Kind::file && old.size > 0 &&
                        !holds(work.expected, work.target.content) &&
                        (recovering || index.conflict_needs(old.hash));
  // Its bytes would be filed just as those of before are being dropped.
  const auto drop = work.keep_displaced ? drops.find({key.folder, old.hash}) : drops.end();
  if (drop != drops.end() && drop->second.under_way)
    return content_failed(key, tuning::retry_min_ms);
  if (!remember_intent(work)) return content_failed(key, tuning::retry_min_ms);
  std::optional<Record> loser;
  for (const Conflict& c :
       work.keep_displaced ? index.conflicts_of(key.folder, key.path) : std::vector<Conflict>{})
    if (!c.resolved && c.loser.content.hash == old.hash) loser = c.loser;
  const JobId id = start_job(
      key.folder, key.path, false,
      ApplyJob{.request = {.path = key.path,
                           .content = work.target.content,
                           .expect = work.expected,
                           .bytes = work.bytes,
                           .keep_displaced = work.keep_displaced,
                           .loser = std::move(loser),
                           .yields = mode(key.folder) == FolderMode::receive_only,
                           .dot = work.target.dot,
                           .hlc = work.target.hlc,
                           .from = work.taken_from,
                           .from_known = work.taken_from.empty()
                                             ? DiskState{}
                                             : works[{key.folder, work.taken_from}].expected},
               .waits = retries.contains(key)});
  work_jobs[id] = key;
  work.load = bytes_of(work.bytes) > 0 ? tuning::apply_cost_bytes + bytes_of(work.bytes) : 0;
  applying_bytes += work.load;
}

void Replica::Impl::take_made_parents(const Record& target, const ApplyResult& result) {
  for (const std::string& parent : result.made_parents) {
    if (target.dot.actor ==
        options.actor)  // our own version (a restored one): its directories are ours, too
      effects.push_back(LookAt{target.folder, parent}), touch_parent(target.folder, parent);
    else
      made_parent(target.folder, parent);
  }
}

void Replica::Impl::applied_work(const PathKey& key, const ApplyResult& result) {
  const auto it = works.find(key);
  if (it == works.end()) return;
  Work& work = it->second;
  using Outcome = ApplyResult::Outcome;
  forget_intent(work);
  disturb(key);
  take_made_parents(work.target, result);
  switch (result.outcome) {
    case Outcome::applied: {
      if (!work.expected.present() || result.unordered) disturbed[key].aside = applies_done;
      PathEntry entry = index.get(key.folder, key.path).value_or(PathEntry{});
      const std::optional<OnDisk> before = entry.disk;
      if (work.target.content.kind == Kind::deleted && work.remade)
        retry_later(key);  // a look will tell, if it is not there
      else if (work.target.content.kind == Kind::deleted)
        entry.disk.reset(), hasten(key.folder, parent_path(key.path));
      else
        entry.disk = OnDisk{result.disk, work.target.dot, work.target.context, work.target.hlc};
      if (entry.live && entry.live->dot.seq == 0)
        entry.live.reset();  // what took back a change of this node's
      index.put(key.folder, key.path, entry);
      if (planted(Fault::tombstone_dropped) && !entry.disk && !entry.pending())
        index.erase(key.folder, key.path);
      if (work.signature) index.put_signature(work.target.content.hash, *work.signature);
      if (before && before->state.content.kind == Kind::file &&
          before->state.content.size >= limits::signature_min_file_bytes &&
          before->state.content.hash != work.target.content.hash &&
          index.paths_with(key.folder, before->state.content.hash, 1).empty()) {
        index.drop_signature(before->state.content.hash);
      }
      const Hash128& hash = work.target.content.hash;
      if (work.keep_displaced && !index.conflict_needs(work.expected.content.hash))
        drop_version(key.folder, work.expected.content.hash);
      if (kept.erase({key.folder, hash}) > 0 && !index.conflict_needs(hash)) {
        drop_version(key.folder, hash);
      }
      no_problem(key);
      stuck.erase(key);
      if (!work.remade) retries.erase(key);
      touch_parent(key.folder, key.path);
      if (work.target.content.kind == Kind::directory) touch(key);
      if (work.target.content.kind == Kind::deleted)
        drop_made_parent(key.folder, std::string(parent_path(key.path))),
            wake_directory(key.folder, std::string(parent_path(key.path)));
      if (result.displaced) local_version_displaced(key, *result.displaced, before);
      path_changed(key.folder, key.path);
      break;
    }
    case Outcome::changed:
      effects.push_back(LookAt{key.folder, key.path});
      in_the_way(key, problems.contains(key)
                          ? problems.at(key).text
                          : "what is here in its place is not synced, or keeps changing");
      break;
    case Outcome::busy:
      in_the_way(key, "what is here cannot be replaced yet: " + result.problem);
      break;
    case Outcome::not_empty: {
      // Entries below that are not known to go: files written meanwhile, or such as cannot be
      // synced.
      const unsigned failures = retries.count(key);
      if (failures >= 3) effects.push_back(LookAt{key.folder, key.path, true});
      if (failures >= tuning::vain_tries && has_only_held(key)) {
        hold_for_good(key);
        break;
      }
      in_the_way(key, "deleted elsewhere, but it has entries here that are not synced");
      break;
    }
    case Outcome::blocked: {
      const std::string parent(parent_path(key.path));
      if (!parent.empty()) effects.push_back(LookAt{key.folder, parent});
      in_the_way(key,
                 "what is here in the place of its directory is not synced, or keeps changing");
      break;
    }
    case Outcome::no_content:
      retry_later(key);
      break;
    case Outcome::full:
      return no_room(key, holds(work.expected, work.target.content) ? 0 : work.target.content.size);
    case Outcome::failed:
      if (retries.count(key) > 0)
        shortages.try_emplace(key.folder);  // it may be the disk, not this file
      [[fallthrough]];
    case Outcome::unsupported:
      stuck_at(key, result.problem);
      retry_later(key, tuning::retry_max_ms);
      break;
  }
  const bool tree_is_broken =
      result.outcome == Outcome::not_empty || result.outcome == Outcome::blocked;
  if ((tree_is_broken && retries.count(key) >= 3) || !result.made_parents.empty())
    repair_around(key.folder, key.path);
  end_work(key);
}

// A file held open, a FIFO: it may be there for long.
void Replica::Impl::in_the_way(const PathKey& key, std::string what) {
  if (retries.count(key) >= tuning::vain_tries) stuck_at(key, std::move(what));
  retry_later(key);
}

// A directory that an apply has made to hold what it is about: nobody's version.
void Replica::Impl::made_parent(FolderId folder, const std::string& path) {
  PathEntry entry = index.get(folder, path).value_or(PathEntry{});
  const auto work = works.find({folder, path});
  if (work != works.end()) {
    work->second.remade = true;
  } else if (entry.disk && entry.disk->dot.seq > 0 && entry.disk->state.present() &&
             entry.disk->state.content.kind != Kind::directory &&
             !index.is_distrusted(folder, path)) {
    delete_local(folder, path, entry,
                 !scanned.contains(
                     folder));  // an application had removed it, and nobody would look for it now
    entry = index.get(folder, path).value_or(PathEntry{});
  }
  if (entry.held == Held::unpublished && !(entry.disk && entry.disk->state.present()))
    entry.held = Held::no;  // removed here, and needed again
  DiskState made;
  made.content = {.kind = Kind::directory, .mode = 0755};
  entry.disk = OnDisk{made, {}, {}, {}};
  heal_unpublished(entry);
  if (entry.held == Held::no) entry.held = due_hold(folder, path, entry);
  index.put(folder, path, entry);
  touch_parent(folder, path);
  if (entry.live && entry.live->content.kind == Kind::directory)
    start_work(folder, path);  // nothing else may remind of it
}

// A directory that was made only to hold children goes with the last of them, unless its own
// version has come meanwhile. The tombstone is older than any version, so that it takes nobody's
// directory away.
void Replica::Impl::drop_made_parent(FolderId folder, const std::string& path) {
  if (path.empty()) return;
  const auto entry = index.get(folder, path);
  if (!entry || (!entry->live && !entry->disk))
    return drop_made_parent(folder, std::string(parent_path(path)));  // a loss of power took it
  if (!entry->disk || !entry->disk->state.present() || entry->disk->dot.seq > 0) return;
  if (entry->held != Held::no) return;
  if (index.has_live_child(folder, path)) return;
  if (entry->live) {  // its deletion, which had nothing to do when it came
    if (entry->live->content.kind == Kind::deleted)
      start_work(folder, path, {}, std::nullopt, std::nullopt);
    return;
  }
  Record record{.folder = folder, .path = path};
  record.hlc = Hlc{}.next();
  stamp(record);
  accept_own(std::move(record), *entry, entry->disk, std::nullopt);
}

// An application wrote between the check and the exchange: what came out is a version like any
// other, made without having seen ours.
void Replica::Impl::local_version_displaced(const PathKey& key, const DiskState& displaced,
                                            const std::optional<OnDisk>& before) {
  if (mode(key.folder) == FolderMode::receive_only) return keep_stray(key, displaced.content.hash);
  Record record{.folder = key.folder, .path = key.path, .content = displaced.content};
  Hlc above;
  if (before && before->dot.seq > 0) {
    record.context = before->context;
    record.context.raise(before->dot);
    if (before->state.content.kind == Kind::file) record.base = before->state.content.hash;
    above = before->hlc;
  }
  record.hlc = next_time(above);
  stamp(record);
  if (displaced.content.kind == Kind::file) kept.emplace(key.folder, displaced.content.hash);
  (void)is_first_report(key, displaced.content);
  PathEntry entry = index.get(key.folder, key.path).value_or(PathEntry{});
  const std::optional<OnDisk> disk = entry.disk;
  accept_own(std::move(record), std::move(entry), disk, std::nullopt);
}

void Replica::Impl::end_work(const PathKey& key) {
  const auto it = works.find(key);
  if (it == works.end()) return;
  const Work done = std::move(it->second);
  works.erase(it);
  assert(done.load == 0);
  bulk_works -= done.bulk;
  held_bytes -= (done.bytes && done.target.content.size > 0 ? done.bytes->size() : 0) +
                bytes_of(done.delta) + bytes_of(done.next_bytes) + bytes_of(done.next_delta);
  const Hash128& hash = done.target.content.hash;
  bool was_staging = false;
  if (const auto owner = staging.find(hash); owner != staging.end() && owner->second == key) {
    was_staging = true;
    staging.erase(owner);
    const auto [first, last] = staging_waiters.equal_range(hash);
    std::vector<PathKey> waiting;
    for (auto w = first; w != last; ++w) waiting.push_back(w->second);
    staging_waiters.erase(first, last);
    for (const PathKey& other : waiting) {
      if (const auto w = works.find(other); w != works.end() && !w->second.applying) {
        w->second.local_asked = false;  // the path just finished may be the source now
        next_step(other, w->second);
      }
    }
  }
  go_on_relaying(hash, true);
  if (done.again) effects.push_back(LookAt{key.folder, key.path});
  if (!renames.empty()) ended_in_rename(key);
  const PathEntry* entry = index.peek(key.folder, key.path);
  const bool is_other = !entry || !entry->live || entry->live->content.hash != hash;
  const bool goes_on = entry && entry->pending() && !(entry->live->dot == done.target.dot);
  const bool fits = goes_on && done.next_dot == entry->live->dot;
  if (was_staging && is_other) drop_staged(key.folder, hash);
  if (goes_on) {
    start_work(key.folder, key.path, done.next_from, fits ? done.next_bytes : std::nullopt,
               fits ? done.next_delta : std::nullopt);
  }
  // Given up for a newer version that found no room: a pass over the backlog leaves it to the
  // retries.
  if (retries.is_tried(key) && !works.contains(key))
    retries.later(key, now.mono_ms + tuning::retry_min_ms);
}

// Something below a directory went: if the directory itself waits to be deleted, it may be empty
// now.
void Replica::Impl::hasten(FolderId folder, std::string_view directory) {
  retries.hasten({folder, std::string(directory)}, now.mono_ms + 10);
}

void Replica::Impl::retry_later(const PathKey& key, std::uint64_t min_ms) {
  if (planted(Fault::retry_forgotten)) return;
  if (retries.size() >= tuning::retries_max && !retries.contains(key)) {
    put_off(key.folder);
    return;
  }
  retries.failed(key, now.mono_ms, min_ms, tuning::retry_max_ms);
  if (const auto work = works.find(key); work != works.end())
    retries.set_since(key, work->second.bulk ? Retries::never : work->second.since_ms);
}

// ---- jobs come back
// ----------------------------------------------------------------------------------------------------------

template <class Map>
static std::optional<typename Map::mapped_type> take(Map& map, JobId id) {
  const auto it = map.find(id);
  if (it == map.end()) return std::nullopt;
  auto out = std::move(it->second);
  map.erase(it);
  return out;
}

void Replica::Impl::job_done(JobId id, FileOutcome& outcome) {
  if (const auto* free = std::get_if<Result<std::uint64_t>>(&outcome)) return room_told(id, *free);
  if (const auto r = std::ranges::find(renames, id, &Rename::job); r != renames.end())
    return renamed(*r, std::get<ApplyResult>(outcome));
  if (const auto key = take(work_jobs, id)) {
    if (const auto* applied = std::get_if<ApplyResult>(&outcome))
      return this->applied(*key, *applied);
    if (const auto* staged = std::get_if<Result<Staged>>(&outcome))
      return content_staged(*key, *staged);
  } else if (const auto fetch = take(fetch_jobs, id)) {
    fetch_job_done(*fetch, outcome);
  } else if (const auto serving = take(serving_jobs, id)) {
    if (const auto* bytes = std::get_if<Result<SharedBytes>>(&outcome)) served(*serving, *bytes);
  } else if (publish_jobs.contains(id)) {
    if (const auto* delta = std::get_if<Result<SharedBytes>>(&outcome)) delta_made(id, *delta);
  } else if (const auto directory = take(time_jobs, id)) {
    if (const auto* print = std::get_if<Result<Fingerprint>>(&outcome))
      time_restored(*directory, *print);
  } else if (const auto dropped = take(drop_jobs, id)) {
    drops.erase(*dropped);
  } else if (auto job = take(version_jobs, id)) {
    version_job_done(std::move(*job), outcome);
  }
}

}  // namespace syncline
