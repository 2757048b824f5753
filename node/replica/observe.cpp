#include <algorithm>

#include "node/replica/impl.h"
#include "protocol/planted_fault.h"

namespace syncline {

bool same_but_for_mtime(const Content& a, const Content& b) {
  return a.kind == b.kind && a.hash == b.hash && a.size == b.size && a.mode == b.mode &&
         a.target == b.target;
}

void Replica::Impl::observed(FolderId folder, const Observation& observation, std::uint64_t as_of) {
  const std::string& path = observation.path;
  if (!owns(folder) || stopped.contains(folder) || !clock_problem.empty()) return;
  const PathKey key{folder, path};
  if (const auto it = works.find(key); it != works.end()) {
    it->second.again = true;  // the path is being changed by us: what was seen may be from before
    return;
  }
  if (const auto it = publishing.find(key); it != publishing.end()) {
    it->second.again = true;  // its delta is being made
    return;
  }
  if (Rename* r = renames.empty() ? nullptr : renaming(key); r && r->step >= Rename::Step::moving) {
    r->seen = true;
    return;
  }
  PathEntry entry = index.get(folder, path).value_or(PathEntry{});
  const bool there = observation.state == Observation::State::present;
  // A path that vanished while it was ignored was not deleted. Note that even if this look is
  // dropped below: the next look may come after the scan's end has released the path.
  if (observation.state == Observation::State::absent && entry.held == Held::ignored &&
      entry.disk && !is_ignored(folder, path, entry)) {
    entry.disk.reset();
    index.put(folder, path, entry);
  }
  const bool new_directory = there && observation.disk.content.kind == Kind::directory &&
                             !entry.disk;  // made for what is applied in it?
  // What is applied in a directory changes its time before it is known to be over.
  const bool new_time = there && observation.disk.content.kind == Kind::directory && entry.disk &&
                        !touched.contains(key) &&
                        entry.disk->state.content.mtime_ns != observation.disk.content.mtime_ns &&
                        same_but_for_mtime(entry.disk->state.content, observation.disk.content);
  if ((new_directory || new_time || observation.state == Observation::State::absent) &&
      is_applying_below(key)) {
    look_after_applies.insert(key);
    return;
  }
  if (is_stale(key, observation, as_of)) {
    if (recovering)
      (void)is_suspect(key, observation,
                       entry);  // the next look may come after the first scan, which lists what is
    return effects.push_back(LookAt{folder, path});
  }
  if (is_ignored(key, observation, entry)) {
    give_way(key, observation, entry);
    forget_intents(key);
    drop_awaited(key);
    take_ignored(key, observation, entry);
    if (!hold_back(key, entry) && !retries.contains(key)) looked_at(key);
    return no_problem(key);
  }
  const bool changed = observation.state == Observation::State::present &&
                       !(entry.disk && entry.disk->state == observation.disk);
  if (!changed && observation.state != Observation::State::absent && is_still_kept(key, entry))
    return no_problem(key);
  if (entry.held == Held::kept) {  // perhaps nothing is in it any more
    entry.held = Held::no;
    index.put(folder, path, entry);
  }
  if (entry.held == Held::ignored) release(key, observation, entry);
  using State = Observation::State;
  if (!past_renames.empty() && !recovering && came_with_rename(key, observation, entry)) return;
  const bool is_read =
      there || observation.state == State::unchanged || observation.state == State::absent;
  if (is_read) no_problem(key);  // whatever comes of it
  if (!judge_leftover(key, observation, entry) && !is_our_doing(key, observation, entry))
    take_observation(key, observation, entry, as_of);
  unsure.reset();
  // What is there may be known only when the members have told: an apply would find it changed,
  // again and again.
  bool waits = index.distrusts_any() && index.is_distrusted(folder, path);
  // What could not be done is not done now because nothing has changed.
  waits = waits || (!changed && retries.contains(key) && !awaited.contains(key));
  if (!publishing.contains(key) && !waits) looked_at(key);
}

// What is there now is ignored, and what was there was not: nobody gets that from here any more.
void Replica::Impl::give_way(const PathKey& key, const Observation& o, PathEntry& entry) {
  if (o.state != Observation::State::present || !entry.disk || !entry.disk->state.present() ||
      entry.disk->dot.seq == 0)
    return;
  const bool was_ignored =
      entry.held == Held::ignored;  // by other rules, when this came into its place
  if ((entry.held != Held::no && !was_ignored) || is_ignored(key.folder, key.path, entry)) return;
  observed_absent(key.folder, key.path, entry, !scanned.contains(key.folder));
  entry = index.get(key.folder, key.path).value_or(PathEntry{});
}

static bool is_below(const PathKey& key, const PathKey& directory) {
  return key.folder == directory.folder && key.path.size() > directory.path.size() &&
         key.path.starts_with(directory.path) && key.path[directory.path.size()] == '/';
}

bool Replica::Impl::is_applying_below(const PathKey& key) const {
  for (auto it = works.lower_bound({key.folder, key.path + "/"});
       it != works.end() && is_below(it->first, key); ++it) {
    if (it->second.applying) return true;
  }
  return !renames.empty() && is_renaming_below(key);
}

// The look crossed an apply of ours that made or removed something above or below the path, or one
// of the path itself where not both of them kept to its order.
bool Replica::Impl::is_stale(const PathKey& key, const Observation& o, std::uint64_t as_of) const {
  if (as_of == UINT64_MAX || as_of == applies_done) return false;
  if (as_of < disturbed_floor) return true;
  const auto it = disturbed.find(key);
  if (it != disturbed.end() && (o.unordered ? it->second.self : it->second.aside) > as_of)
    return true;
  for (std::string_view above = parent_path(key.path); !above.empty() && key.path != kRootPath;
       above = parent_path(above)) {
    const auto made = disturbed.find({key.folder, std::string(above)});
    if (made != disturbed.end() && made->second.self > as_of) return true;
  }
  if (o.state == Observation::State::present && o.disk.content.kind == Kind::directory)
    return false;
  return it != disturbed.end() && it->second.below > as_of;
}

// An apply of the path has ended.
void Replica::Impl::disturb(const PathKey& key) {
  if (disturbed.size() > tuning::disturbed_max) {
    disturbed.clear();
    disturbed_floor = applies_done;
  }
  ++applies_done;
  disturbed[key].self = applies_done;
  for (std::string_view above = parent_path(key.path); !above.empty() && key.path != kRootPath;
       above = parent_path(above)) {
    const PathKey directory{key.folder, std::string(above)};
    disturbed[directory].below = applies_done;
    if (look_after_applies.erase(directory) > 0)
      effects.push_back(LookAt{directory.folder, directory.path});
  }
}

// What the run before was doing when it died.
bool Replica::Impl::is_our_doing(const PathKey& key, const Observation& o, PathEntry& entry) {
  if (intents.empty()) return false;
  const bool was_begun = intents.contains(key);
  if (take_intent(key, o, entry)) return true;
  if (was_begun && o.state == Observation::State::absent && !entry.disk)
    drop_made_parent(key.folder, std::string(parent_path(key.path)));
  const bool new_directory = o.state == Observation::State::present &&
                             o.disk.content.kind == Kind::directory && !entry.disk;
  if (!new_directory || !above_an_intent(key)) return false;
  entry.disk = OnDisk{o.disk, {}, {}, {}};
  index.put(key.folder, key.path, entry);
  return true;
}

void Replica::Impl::take_observation(const PathKey& key, const Observation& observation,
                                     PathEntry& entry, std::uint64_t as_of) {
  const auto& [folder, path] = key;
  const bool at_start = !scanned.contains(folder);
  switch (observation.state) {
    case Observation::State::unchanged:
      // An earlier look found the path absent after this one was ordered: it has come back.
      if (!entry.disk) effects.push_back(LookAt{folder, path});
      if (planted(Fault::rescan_publishes) && entry.disk && entry.disk->state == observation.disk &&
          !entry.pending())
        publish(folder, observation, entry, at_start, std::nullopt);
      break;
    case Observation::State::busy:
      break;  // looked at again after its close
    case Observation::State::unsupported:
    case Observation::State::failed:
      not_read(key, entry, observation.problem);
      break;
    case Observation::State::absent:
      if (path != kRootPath) observed_absent(folder, path, entry, at_start, as_of);
      break;
    case Observation::State::present:
      observed_present(folder, observation, entry, at_start, as_of);
      break;
  }
}

// Should a path go that is not known here, nobody else would look; at a known one an application
// may have written, and until it has been looked at once more nothing is done there (begin_work).
void Replica::Impl::not_read(const PathKey& key, const PathEntry& entry, const std::string& why) {
  const bool known = entry.disk && entry.disk->state.present(), again = problems.contains(key);
  problem(key, why);
  if (known && again) return unread.erase(key);
  if (problems.contains(key))
    unread.set(key, now.mono_ms + (known ? tuning::retry_min_ms : tuning::unread_ms));
}

void Replica::Impl::look_at_unread() {
  for (const PathKey& key : unread.take_due(now.mono_ms)) {
    unread.set(key, now.mono_ms + tuning::unread_ms);
    effects.push_back(LookAt{key.folder, key.path});
  }
}

// Returns whether to believe a look that found no directory. The directory may have been made again
// since, and its new entries reported first. If in doubt, orders a second look and returns false.
bool Replica::Impl::is_gone_for_sure(const PathKey& directory, bool at_start, std::uint64_t as_of) {
  std::uint64_t& doubted = disturbed[directory].doubted;
  if (doubted == 0) doubted = ++applies_done;
  if (as_of < doubted && !at_start && index.has_live_child(directory.folder, directory.path)) {
    effects.push_back(LookAt{directory.folder, directory.path});
    return false;
  }
  doubted = 0;
  return true;
}

void Replica::Impl::observed_absent(FolderId folder, const std::string& path, PathEntry& entry,
                                    bool at_start, std::uint64_t as_of) {
  if (!entry.disk || !entry.disk->state.present()) return;
  if (entry.disk->state.content.kind == Kind::directory) {
    if (!is_gone_for_sure({folder, path}, at_start, as_of)) return;
    vanish_below(folder, path, at_start);
  }
  delete_local(folder, path, entry, at_start);
  drop_made_parent(folder, std::string(parent_path(path)));
}

// A directory that is gone has taken everything below with it: deletes go from the leaves up, so
// that none looks like the removal of a directory that still has something in it.
void Replica::Impl::vanish_below(FolderId folder, const std::string& directory, bool at_start) {
  std::vector<std::string> gone;
  std::string after;
  while (true) {
    const auto chunk = index.below(folder, directory, after, 1000);
    if (chunk.empty()) break;
    for (const auto& [path, entry] : chunk) {
      if (const auto work = works.find({folder, path}); work != works.end())
        work->second.again = true;  // we are changing it: how it comes out will be seen
      else if (entry.disk && entry.disk->state.present())
        gone.push_back(path);
    }
    after = chunk.back().first;
  }
  std::ranges::sort(gone, preorder_less);  // the index has long paths in another order
  const auto of_directory = unsure;
  for (auto it = gone.rbegin(); it != gone.rend(); ++it) {
    unsure.reset();
    const auto entry = index.get(folder, *it);
    if (entry && !may_be_taken({folder, *it}, *entry)) delete_local(folder, *it, *entry, at_start);
  }
  unsure = of_directory;
}

void Replica::Impl::delete_local(FolderId folder, const std::string& path, const PathEntry& entry,
                                 bool at_start) {
  if (is_ignored(folder, path, entry))
    return;  // it goes with what was above it, and nobody is told
  touched.erase({folder, path});
  if (!stuck.contains({folder, path}))
    no_problem({folder, path});  // it may have gone with a directory above it
  PathEntry known = entry;
  Observation absent;
  absent.path = path;
  absent.state = Observation::State::absent;
  if (take_intent({folder, path}, absent, known)) return start_work(folder, path);
  if (mode(folder) == FolderMode::receive_only) return keep_unpublished(folder, absent, entry);
  if (entry.disk->dot.seq == 0 &&
      entry.held !=
          Held::unpublished) {  // never anybody's version: a directory made to hold children
    PathEntry gone{entry.live, std::nullopt};
    if (gone.live)
      index.put(folder, path, gone);
    else
      index.erase(folder, path);
    start_work(folder, path);
    return;
  }
  Record record{.folder = folder, .path = path};
  record.context = entry.disk->context;
  if (entry.disk->dot.seq > 0) record.context.raise(entry.disk->dot);
  if (entry.disk->state.content.kind == Kind::file && !unsure)
    record.base = entry.disk->state.content.hash;
  const Hlc above = std::max(entry.disk->hlc, unsure.value_or(Hlc{}));
  // Found after a start, nobody knows when it was deleted: it yields to whatever was written
  // without knowledge of it.
  record.hlc = at_start ? above.next() : next_time(above);
  clock.observe(record.hlc);
  stamp(record);
  accept_own(std::move(record), entry, std::nullopt, std::nullopt);
}

// Something below it is there, so that what was a file above is a directory by now, though nobody
// has looked yet. Or that file had taken a directory's place, and been looked at, before the look
// below ended: one that begins from now on tells. False: it is to come. (At the start none is: it
// would come after the first scan, and date as of now what is long there.)
bool Replica::Impl::clear_above(FolderId folder, const std::string& path, bool at_start,
                                std::uint64_t as_of) {
  for (std::string_view above = parent_path(path); !above.empty() && path != kRootPath;
       above = parent_path(above)) {
    const PathKey key{folder, std::string(above)};
    auto parent = index.get(folder, above);
    if (works.contains(key)) continue;  // our own doing, not told yet
    if (!parent || !parent->disk || !parent->disk->state.present()) continue;
    if (parent->disk->state.content.kind == Kind::directory) {
      // The directory was there just now: a look that is under way cannot prove it gone.
      if (const auto it = disturbed.find(key); it != disturbed.end()) it->second.doubted = 0;
      continue;
    }
    if (index.is_distrusted(folder,
                            above)) {  // the power may have taken it: nobody here has deleted it
      parent->disk.reset(), settle_leftover(key, *parent);
      continue;
    }
    std::uint64_t& doubted = disturbed[key].doubted;
    if (doubted == 0) doubted = ++applies_done;
    if (as_of < doubted && !at_start) return effects.push_back(LookAt{folder, path}), false;
    delete_local(folder, key.path, *parent, at_start);
  }
  return true;
}

void Replica::Impl::observed_present(FolderId folder, const Observation& o, PathEntry& entry,
                                     bool at_start, std::uint64_t as_of) {
  const bool is_directory = o.disk.content.kind == Kind::directory;
  const bool was_directory = entry.disk && entry.disk->state.content.kind == Kind::directory;
  if (was_directory && !is_directory && !is_gone_for_sure({folder, o.path}, at_start, as_of))
    return;
  if (const auto it = disturbed.find({folder, o.path}); it != disturbed.end())
    it->second.doubted = 0;
  if (!clear_above(folder, o.path, at_start, as_of)) return;
  if (entry.disk && entry.disk->state.present()) {
    DiskState& known = entry.disk->state;
    const bool only_mtime = same_but_for_mtime(known.content, o.disk.content);
    const bool as_it_was = !o.written && known.content.kind == Kind::file &&
                           known.print.ctime_ns != 0 && known.print == o.disk.print;
    if (as_it_was && !is_directory && known.content.hash != o.disk.content.hash &&
        !planted(Fault::rot_published))
      return problem({folder, o.path},
                     "its bytes are not what they were, though nobody has written to it: see "
                     "`syncline verify --repair`");
    // What changes its time may be ignored or told to nobody, or our doing before a kill: that
    // keeps no directory alive which was deleted elsewhere, or replaced.
    const bool is_no_news =
        has_rules(folder) || at_start || mode(folder) == FolderMode::receive_only;
    const bool doomed = entry.live && entry.live->content.kind != Kind::directory && is_no_news;
    const bool quiet_directory = is_directory && only_mtime && (entry.disk->dot.seq == 0 || doomed);
    // Another file of the same content in its place (a copy, renamed) is somebody's write all the
    // same: a deletion elsewhere has not seen it.
    const bool replaced = !is_directory && !at_start && known.print.inode != 0 &&
                          known.print.inode != o.disk.print.inode;
    if (only_mtime && !replaced &&
        (known.content.mtime_ns == o.disk.content.mtime_ns || quiet_directory)) {
      if (!(known == o.disk)) {
        known = o.disk;
        index.put(folder, o.path, entry);
        if (o.signature) keep_signature(o, entry);
      }
      if (is_directory)
        drop_made_parent(folder,
                         o.path);  // an application may have taken away what it was made for
      return;
    }
    if (is_directory && only_mtime && touched.contains({folder, o.path}))
      return;  // our own doing; it is set back in a moment
    if (known.content.kind == Kind::directory && !is_directory)
      vanish_below(folder, o.path, at_start);
  } else if (o.path == kRootPath && member_ids().size() > 1 &&
             mode(folder) != FolderMode::receive_only) {
    // A newcomer's own directory is no news to the others: it takes on the attributes that theirs
    // have.
    Record record{.folder = folder, .path = o.path, .content = o.disk.content};
    record.hlc = {1};
    stamp(record);
    const OnDisk disk{o.disk, record.dot, {}, record.hlc};
    accept_own(std::move(record), entry, disk, std::nullopt);
    return;
  }
  entry = index.get(folder, o.path).value_or(PathEntry{});
  if (at_start && entry.live && entry.pending() &&
      same_but_for_mtime(entry.live->content, o.disk.content)) {
    // The live version's bytes are here already: this folder is an older copy, or the index was
    // lost. Whoever made it so had before him what was there: that needs no entry any more.
    if (entry.disk && entry.disk->dot.seq > 0 &&
        entry.disk->state.content.hash != o.disk.content.hash && !unsure) {
      const auto known = index.conflict(folder, o.path, entry.disk->dot);
      if (known && !known->resolved) resolve(*known);
    }
    const bool all_same = entry.live->content.mtime_ns == o.disk.content.mtime_ns;
    if (all_same)
      entry.disk = OnDisk{o.disk, entry.live->dot, entry.live->context, entry.live->hlc};
    else if (entry.disk)
      entry.disk->state = o.disk;
    else
      entry.disk = OnDisk{o.disk, {}, {}, {}};
    index.put(folder, o.path, entry);
    keep_signature(o, entry);
    path_changed(folder, o.path);
    return;
  }
  // Where it is not certain what was there, no delta is made: what is known of that now would be
  // forgotten by then.
  if (!unsure && o.disk.content.kind == Kind::file && !o.content &&
      mode(folder) != FolderMode::receive_only && entry.disk &&
      entry.disk->state.content.kind == Kind::file) {
    const Hash128 base = entry.disk->state.content.hash;
    const auto signature = base == o.disk.content.hash ? nullptr : index.signature(base);
    if (signature && signature->file_bytes > 0) {
      publishing[{folder, o.path}] = {o, at_start, base};
      return start_delta(folder, o, signature);
    }
  }
  std::optional<Entries::Attachment> attachment;
  const bool known_bytes = (entry.disk && entry.disk->state.content.hash == o.disk.content.hash) ||
                           (entry.live && entry.live->content.hash == o.disk.content.hash);
  if (o.content && !o.content->empty() && !known_bytes &&
      !has_spread(folder, o.path, o.disk.content.hash))
    attachment = Entries::Attachment{Encoding::raw, *o.content};
  if (is_directory && !o.vacated.empty())
    attachment = Entries::Attachment{Encoding::raw, SharedBytes(Bytes(o.vacated))};
  publish(folder, o, entry, at_start, std::move(attachment));
}

void Replica::Impl::delta_made(JobId id, const Result<SharedBytes>& delta) {
  const auto job = publish_jobs.find(id);
  if (job == publish_jobs.end()) return;
  const PathKey key = job->second;
  publish_jobs.erase(job);
  const auto waiting = publishing.find(key);
  if (waiting == publishing.end()) return;
  const Publishing p = std::move(waiting->second);
  publishing.erase(waiting);
  const PathEntry* known = index.peek(key.folder, key.path);
  const bool went_with_directory = !known || !known->disk;
  const bool changed_meanwhile = !delta && delta.error().code == Error::Code::busy;
  if (went_with_directory || changed_meanwhile) {
    effects.push_back(LookAt{key.folder, key.path});
    return;
  }
  std::optional<Entries::Attachment> attachment;
  if (delta && delta->size() <= limits::inline_content_bytes) {
    attachment = Entries::Attachment{Encoding::delta, *delta};
  }
  if (delta) cache_delta(p.base, p.observation.disk.content.hash, *delta);
  publish(key.folder, p.observation, index.get(key.folder, key.path).value_or(PathEntry{}),
          p.at_start, std::move(attachment));
  // What was seen of it in between was not taken, and what came from others waits for a look.
  const auto entry = index.get(key.folder, key.path);
  if (p.again || awaited.contains(key) || retries.contains(key) || (entry && entry->pending()))
    effects.push_back(LookAt{key.folder, key.path});
}

// The content is at another path as well, in a version that all who are linked know: a renamed
// folder sends names, not bytes. Who has the bytes not asks for them. Most new files are nobody's
// copy: after a row of such only some are asked about.
bool Replica::Impl::has_spread(FolderId folder, const std::string& path, const Hash128& content) {
  constexpr unsigned row = 64, one_in = 8;
  if (++no_copies > row && no_copies % one_in != 0) return false;
  for (const std::string& other : index.paths_with(folder, content, 2)) {
    const auto entry = other == path ? std::nullopt : index.get(folder, other);
    if (!entry || !entry->disk || entry->disk->dot.seq == 0) continue;
    const Dot& dot = entry->disk->dot;
    if (std::all_of(links.begin(), links.end(),
                    [&](const auto& l) { return l.second.vector.covers(dot); })) {
      no_copies = 0;
      return true;
    }
  }
  return false;
}

// Records the directories above `child` as being on disk, where no look has reported them yet.
// Looks end in any order, but a path that was seen proves its directories. Without these records
// repair_around() would order the directories to be made, perhaps after the application has
// removed them. A look follows, which finds their real attributes or their removal.
void Replica::Impl::imply_parents(FolderId folder, const Observation& child) {
  std::vector<std::string> unknown;
  for (std::string_view above = parent_path(child.path); !above.empty();
       above = parent_path(above)) {
    const PathEntry* entry = index.peek(folder, above);
    if (entry && (entry->disk || entry->behind())) break;
    unknown.emplace_back(above);
  }
  for (auto path = unknown.rbegin(); path != unknown.rend(); ++path) {
    if (works.contains({folder, *path}) || index.is_distrusted(folder, *path)) return;
    PathEntry entry = index.get(folder, *path).value_or(PathEntry{});
    Record record{.folder = folder, .path = *path};
    record.content = {.kind = Kind::directory, .mode = 0755};
    if (entry.live) {
      record.context = entry.live->context;
      record.context.raise(entry.live->dot);
    }
    record.hlc = (entry.live ? entry.live->hlc : Hlc{}).next();  // any real write wins
    clock.observe(record.hlc);
    stamp(record);
    const OnDisk disk{{record.content, {}}, record.dot, record.context, record.hlc};
    accept_own(std::move(record), std::move(entry), disk, std::nullopt);
    effects.push_back(LookAt{folder, *path});
  }
}

// Makes a version of what was seen on disk.
void Replica::Impl::publish(FolderId folder, const Observation& o, const PathEntry& entry,
                            bool at_start, std::optional<Entries::Attachment> attachment) {
  if (mode(folder) == FolderMode::receive_only) return keep_unpublished(folder, o, entry);
  Record record{.folder = folder, .path = o.path, .content = o.disk.content};
  Hlc above = unsure.value_or(Hlc{});
  // What a node brings along may be a copy that was made long after its files were written. It has
  // seen nothing of what others have written or deleted since then, and must not win over that.
  const bool brought_along = at_start && is_new_here(folder);
  if (entry.disk && (entry.disk->dot.seq > 0 || entry.held == Held::unpublished)) {
    record.context = entry.disk->context;
    if (entry.disk->dot.seq > 0) record.context.raise(entry.disk->dot);
    above = std::max(entry.disk->hlc, above);
    const bool was_a_version =
        entry.disk->state.content.kind == Kind::file && entry.held != Held::unpublished;
    if (was_a_version && !unsure) record.base = entry.disk->state.content.hash;
  } else if (!brought_along && !entry.disk && entry.live &&
             entry.live->content.kind == Kind::deleted) {
    record.context =
        entry.live
            ->context;  // its absence here was the tombstone's doing: the writer has seen that
    record.context.raise(entry.live->dot);
    above = std::max(entry.live->hlc, above);
  }
  if (planted(Fault::context_forgotten)) record.context = {};
  // Written while the node was down: it was written when the kernel says so, not now. (utimes
  // cannot change ctime, which is 0 of what was written just now.)
  std::int64_t written_ns = o.disk.print.ctime_ns;
  const bool has_mtime = o.disk.content.kind == Kind::file;
  if (brought_along && has_mtime)
    written_ns = std::max<std::int64_t>(
        written_ns == 0 ? o.disk.content.mtime_ns : std::min(written_ns, o.disk.content.mtime_ns),
        1'000'000);
  const auto written_ms =
      static_cast<std::uint64_t>(std::max<std::int64_t>(written_ns, 0) / 1'000'000);
  // What changed a directory's time may have been an apply in it, just before a kill: that keeps
  // none alive which was deleted elsewhere.
  const bool only_time = o.disk.content.kind == Kind::directory && entry.disk &&
                         same_but_for_mtime(entry.disk->state.content, o.disk.content);
  if (at_start && only_time) {
    record.hlc = above.next();
    clock.observe(record.hlc);
  } else if (at_start && written_ms > 0 && written_ms < now.wall_ms) {
    record.hlc = std::max(above.next(), past_time(written_ms));
    clock.observe(record.hlc);
  } else {
    record.hlc = planted(Fault::clock_behind_seen) ? Hlc::at_ms(now.wall_ms) : next_time(above);
  }
  if (!entry.live || record.hlc > entry.live->hlc) imply_parents(folder, o);
  stamp(record);
  keep_signature(o, entry);
  const OnDisk disk{o.disk, record.dot, record.context, record.hlc};
  accept_own(std::move(record), entry, disk, std::move(attachment));
}

// Signatures are kept by content for large files on disk: the next edit then travels as a delta.
void Replica::Impl::keep_signature(const Observation& o, const PathEntry& before) {
  if (o.signature) index.put_signature(o.disk.content.hash, *o.signature);
  if (!before.disk || before.disk->state.content.kind != Kind::file) return;
  const Content& old = before.disk->state.content;
  if (old.hash != o.disk.content.hash && old.size >= limits::signature_min_file_bytes &&
      index.paths_with(before.live ? before.live->folder : 1, old.hash, 2).size() <= 1) {
    index.drop_signature(old.hash);
  }
}

}  // namespace syncline
