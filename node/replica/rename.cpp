// A directory that was renamed elsewhere is renamed here, too: at once, so that readers find all of
// it under either name, and what is in it costs no more than its entries in the index. With the new
// name's record its writer says what the old one was (Entries::Attachment). The old name's deletion
// he tells of last; until it comes, nothing below either name is begun. Where the records and the
// disk then agree that all of it has moved, so does the directory. In every other case its paths
// are brought to their live versions one by one.
#include <algorithm>
#include <charconv>
#include <ranges>

#include "node/replica/impl.h"

namespace syncline {

using Step = Rename::Step;

static constexpr std::string_view kRenames = "rename/";  // in the index, while one is under way

static bool is_within(std::string_view path, std::string_view directory) {
  return path.starts_with(directory) &&
         (path.size() == directory.size() || path[directory.size()] == '/');
}

static bool is_there(const PathEntry* entry) {
  return entry && entry->disk && entry->disk->state.present();
}

// A directory may still lack the time of its version: then it is one that was made for what is in
// it.
static OnDisk as_shown(const DiskState& state, const Record& live) {
  if (state.content == live.content) return {state, live.dot, live.context, live.hlc};
  return {state, {}, {}, {}};
}

// The one that the path belongs to, by its old name or its new one; null: none.
Rename* Replica::Impl::renaming(const PathKey& key) {
  const auto it = std::ranges::find_if(renames, [&](const Rename& r) {
    return r.folder == key.folder && (is_within(key.path, r.from) || is_within(key.path, r.to));
  });
  return it == renames.end() ? nullptr : &*it;
}

void Replica::Impl::hear_rename(const PathKey& to, const std::string& from) {
  const FolderId folder = to.folder;
  const bool apart = is_canonical_path(from) && from != kRootPath && !is_within(from, to.path) &&
                     !is_within(to.path, from);
  const auto overlaps = [&](const Rename& r) {
    const auto one_within = [](std::string_view a, std::string_view b) {
      return is_within(a, b) || is_within(b, a);
    };
    return r.folder == folder && (one_within(r.from, from) || one_within(r.from, to.path) ||
                                  one_within(r.to, from) || one_within(r.to, to.path));
  };
  if (!apart || renames.size() >= tuning::renames_max || std::ranges::any_of(renames, overlaps))
    return;
  if (!owns(folder) || stopped.contains(folder) || !scanned.contains(folder) ||
      mode(folder) != FolderMode::send_receive)
    return;
  if (recovering || !intents.empty() || is_there(index.peek(folder, to.path))) return;
  const PathEntry* old = index.peek(folder, from);
  if (!is_there(old) || old->disk->state.content.kind != Kind::directory || !old->live)
    return;  // without a version it has no deletion either
  if (index.below(folder, from, "", options.whole_from_paths).size() < options.whole_from_paths)
    return;  // sooner done than heard of
  renames.push_back({.folder = folder,
                     .from = from,
                     .to = to.path,
                     .heard_ms = now.mono_ms,
                     .until_ms = now.mono_ms + tuning::rename_ms_max});
}

// A version has come from another node.
void Replica::Impl::heard_in_rename(const Record& record) {
  Rename* r = renaming({record.folder, record.path});
  if (!r || r->step > Step::checking) return;
  const bool lives_on = record.content.kind != Kind::deleted && is_within(record.path, r->from);
  if (lives_on || ++r->heard > 2 * tuning::rename_paths_max)
    r->until_ms = 0;  // once the whole message is known. (Of each path, two versions.)
  r->heard_ms = now.mono_ms;
  if (r->gone) r->step = Step::checking;
}

// Whether nothing is to be begun there now.
bool Replica::Impl::await_rename(const PathKey& key, const Record& live) {
  Rename* r = renaming(key);
  if (!r) return false;
  if (r->step != Step::hearing || key.path != r->from) return true;
  if (live.content.kind != Kind::deleted) return end_rename(*r, false), false;
  r->gone = true;
  r->step = Step::checking;
  return true;
}

// What had been begun before the rename was heard of has ended.
void Replica::Impl::ended_in_rename(const PathKey& key) {
  Rename* r = renaming(key);
  if (!r || !r->gone || r->step != Step::hearing || has_works_within({r->folder, r->from}) ||
      has_works_within({r->folder, r->to}))
    return;
  r->step = Step::checking;
}

// The files are synced before the index is: of a batch that is durable by now, what was on the disk
// when it was committed.
void Replica::Impl::note_synced(std::uint64_t batch) {
  if (unsynced.batch > 0 && durable >= unsynced.batch) synced_ms = unsynced.wall_ms, unsynced = {};
  if (durable >= batch)
    synced_ms = now.wall_ms;
  else if (unsynced.batch == 0)
    unsynced = {batch, now.wall_ms};
}

void Replica::Impl::go_on_renaming() {
  for (Rename& r : renames) {
    if (r.gone && r.step == Step::hearing) r.step = Step::checking;
  }
}

// Something is being made or taken away below the directory.
bool Replica::Impl::is_renaming_below(const PathKey& directory) const {
  return std::ranges::any_of(renames, [&](const Rename& r) {
    return r.step >= Step::moving && r.folder == directory.folder &&
           (is_within(r.from, directory.path) || is_within(r.to, directory.path));
  });
}

// Whether the records say that this went from the old name to the new one as it is here.
bool Replica::Impl::has_moved(const PathKey& from, const PathEntry& old, const PathKey& to,
                              const PathEntry& there) const {
  const auto is_busy = [this](const PathKey& key) {
    return publishing.contains(key) || unread.contains(key);
  };
  if (!old.pending() || old.live->content.kind != Kind::deleted || !there.pending() ||
      is_there(&there) || is_busy(from) || is_busy(to))
    return false;
  if (index.distrusts_any() && index.is_distrusted(from.folder, from.path)) return false;
  const Content& here = old.disk->state.content;
  if (here.kind == Kind::directory) return there.live->content.kind == Kind::directory;
  return there.live->content == here &&
         (index.counts(from.folder).open_conflicts == 0 || !index.conflict_needs(here.hash));
}

// Goes on through what is in it. False: it is not to be moved as a whole.
bool Replica::Impl::check_rename(Rename& r) {
  if (r.cursor.empty() &&
      (has_works_within({r.folder, r.from}) || has_works_within({r.folder, r.to}))) {
    r.step = Step::hearing;
    return true;
  }
  const auto part = index.below(r.folder, r.from, r.cursor, tuning::rename_slice);
  for (const auto& [path, entry] : part) {
    if (is_there(&entry)) {
      const PathKey to{r.folder, r.to + path.substr(r.from.size())};
      const auto there = index.get(to.folder, to.path);
      if (!there || !there->live) {  // its writer's looks may overtake each other
        r.step = Step::hearing;
        return true;
      }
      if (!has_moved({r.folder, path}, entry, to, *there) ||
          r.inside->size() >= tuning::rename_paths_max)
        return false;
      r.inside->push_back({path, entry.disk->state});
      if (entry.disk->state.content.kind == Kind::file)
        r.changed_ns = std::max(r.changed_ns, entry.disk->state.print.ctime_ns);
      r.shown.push_back(as_shown(entry.disk->state, *there->live));
    }
    r.cursor = path;
  }
  return !part.empty() || begin_rename(r);
}

bool Replica::Impl::has_works_within(const PathKey& directory) const {
  const auto it = works.lower_bound({directory.folder, directory.path + "/"});
  return works.contains(directory) || (it != works.end() && it->first.folder == directory.folder &&
                                       is_within(it->first.path, directory.path));
}

bool Replica::Impl::begin_rename(Rename& r) {
  const PathKey from{r.folder, r.from}, to{r.folder, r.to};
  // After a loss of power a file that an apply had made is known by its mark, which says where it
  // was made (storage/folder/version_mark.h). Those that move with their directory keep theirs: so
  // they are to be whole on the disk before.
  if (r.durable_batch == 0 && r.changed_ns / 1'000'000 >= static_cast<std::int64_t>(synced_ms)) {
    if (r.inside->size() <= 4 * options.whole_from_paths)
      return false;  // sooner done than the disk is
    r.durable_batch = kThisCommit;
    effects.push_back(FlushIndex{});
  }
  if (durable < r.durable_batch) {
    r.step = Step::hearing;
    return true;
  }
  const auto old = index.get(r.folder, r.from), there = index.get(r.folder, r.to);
  if (!old || !is_there(&*old) || !there || !has_moved(from, *old, to, *there)) return false;
  r.step = Step::moving;
  save_rename(r);
  r.job = start_job(r.folder, r.to, false,
                    ApplyJob{{.path = r.to,
                              .content = there->live->content,
                              .expect = {},
                              .bytes = {},
                              .dot = there->live->dot,
                              .hlc = there->live->hlc,
                              .from = r.from,
                              .from_known = old->disk->state,
                              .inside = r.inside}});
  return true;
}

void Replica::Impl::renamed(Rename& r, const ApplyResult& result) {
  r.job = 0;
  disturb({r.folder, r.to}), disturb({r.folder, r.from});
  disturbed[{r.folder, r.from}].aside = applies_done;
  touch_parent(r.folder, r.from), touch_parent(r.folder, r.to);
  if (result.outcome != ApplyResult::Outcome::applied) return end_rename(r, false);
  r.step = Step::filing;
  const auto there = index.get(r.folder, r.to);
  file_moved(
      r, r.from,
      there && there->live ? as_shown(result.disk, *there->live) : OnDisk{result.disk, {}, {}, {}});
}

void Replica::Impl::file_moved(const Rename& r, const std::string& path, OnDisk shown) {
  const PathKey from{r.folder, path}, to{r.folder, r.to + path.substr(r.from.size())};
  if (auto old = index.get(from.folder, from.path); old && old->disk) {
    old->disk.reset();
    index.put(from.folder, from.path, *old);
  }
  PathEntry there = index.get(to.folder, to.path).value_or(PathEntry{});
  there.disk = std::move(shown);
  index.put(to.folder, to.path, there);
  if (touched.contains(from)) touched.erase(from), touch(to);
  no_problem(from);
  path_changed(from.folder, from.path), path_changed(to.folder, to.path);
}

// `r` is gone afterwards. What an application did there meanwhile is looked at now, and what is
// still to be done is begun.
void Replica::Impl::end_rename(Rename& r, bool moved) {
  const Rename done = std::move(r);
  renames.erase(renames.begin() + (&r - renames.data()));
  forget_slot(done);
  if (moved || done.seen) effects.push_back(LookAt{done.folder, done.to, true});
  if (done.seen) effects.push_back(LookAt{done.folder, done.from, true});
  start_held(done);
  if (!moved) return;
  disturb({done.folder, done.from}),
      disturb({done.folder, done.to});  // looks at what is above have waited for that
  const std::string parent(parent_path(done.from));
  drop_made_parent(done.folder, parent), wake_directory(done.folder, parent),
      hasten(done.folder, parent);
}

// What was held back there: the new names first, which are made of what is at the old ones; those
// go from the leaves up.
void Replica::Impl::start_held(const Rename& r) {
  start_work(r.folder, r.to);
  std::vector<PathKey> waiting;
  for (const auto& [key, what] : awaited) {
    if (key.folder == r.folder && (is_within(key.path, r.from) || is_within(key.path, r.to)))
      waiting.push_back(key);
  }
  for (const PathKey& key : waiting) looked_at(key);
  const auto coming = index.below(r.folder, r.to, "", tuning::rename_slice + 1),
             going = index.below(r.folder, r.from, "", tuning::rename_slice + 1);
  if (std::max(coming.size(), going.size()) > tuning::rename_slice) return put_off(r.folder);
  for (const auto& [path, entry] : coming) start_work(r.folder, path);
  for (const auto& [path, entry] : going | std::views::reverse) start_work(r.folder, path);
  start_work(r.folder, r.from);
}

void Replica::Impl::next_renames() {
  for (std::size_t i = renames.size(); i-- > 0;) {
    Rename& r = renames[i];
    if (r.step == Step::moving) continue;
    if (r.step == Step::filing) {  // a part at a time
      const std::size_t end = std::min(r.inside->size(), r.filed + tuning::rename_slice);
      for (; r.filed < end; ++r.filed)
        file_moved(r, (*r.inside)[r.filed].path, std::move(r.shown[r.filed]));
      if (r.filed == r.inside->size()) end_rename(r, true);
      continue;
    }
    const bool silent = r.step == Step::hearing && durable >= r.durable_batch &&
                        now.mono_ms >= r.heard_ms + tuning::rename_patience_ms;
    const bool off =
        stopped.contains(r.folder) || !scanned.contains(r.folder) || now.mono_ms >= r.until_ms;
    if (off || silent || (r.step == Step::checking && !check_rename(r))) end_rename(r, false);
  }
}

std::uint64_t Replica::Impl::next_rename_ms() const {
  std::uint64_t due = UINT64_MAX;
  for (const Rename& r : renames) {
    if (r.step == Step::hearing)
      due = std::min(
          {due, durable < r.durable_batch ? r.until_ms : r.heard_ms + tuning::rename_patience_ms,
           r.until_ms});
    else if (r.step != Step::moving)
      due = ticked_ms;
  }
  return due;
}

// ---- after a kill -9
// --------------------------------------------------------------------------------------------------------------

void Replica::Impl::save_rename(Rename& r) {
  unsigned slot = 0;
  while (std::ranges::count(renames, slot, &Rename::slot) +
             std::ranges::count(past_renames, slot, &Rename::slot) >
         0)
    ++slot;
  r.slot = slot;
  Writer w;
  w.varint(r.folder), w.bytes(r.from), w.bytes(r.to);
  index.put_meta(std::string(kRenames) + std::to_string(*r.slot), w.data());
}

void Replica::Impl::load_renames() {
  for (const auto& [name, saved] : index.metas(kRenames)) {
    Reader in(saved);
    Rename r;
    r.folder = static_cast<FolderId>(in.varint());
    r.from = in.bytes(limits::path_bytes), r.to = in.bytes(limits::path_bytes);
    r.slot = 0;
    std::from_chars(name.data() + kRenames.size(), name.data() + name.size(), *r.slot);
    if (in.done() && owns(r.folder))
      past_renames.push_back(std::move(r));
    else if (!saved.empty())
      forget_slot(r);
  }
}

void Replica::Impl::forget_slot(const Rename& r) {
  if (r.slot) index.put_meta(std::string(kRenames) + std::to_string(*r.slot), "");
}

// The first scan has looked at all that is in them.
void Replica::Impl::forget_past_renames(FolderId folder) {
  std::erase_if(past_renames,
                [&](const Rename& r) { return r.folder == folder && (forget_slot(r), true); });
}

void Replica::Impl::forget_renames(FolderId folder) {
  std::erase_if(renames,
                [&](const Rename& r) { return r.folder == folder && (forget_slot(r), true); });
  forget_past_renames(folder);
}

// This node was renaming a directory as it died. A file that has come with it is the one that was
// there, whatever has been done to it since. True: nothing is to be concluded of an old name before
// the new one has been looked at.
bool Replica::Impl::came_with_rename(const PathKey& key, const Observation& o, PathEntry& entry) {
  for (const Rename& r : past_renames) {
    if (r.folder != key.folder) continue;
    if (is_within(key.path, r.from))
      return o.state == Observation::State::absent && entry.pending() &&
             entry.live->content.kind == Kind::deleted;
    if (!is_within(key.path, r.to) || o.state != Observation::State::present || entry.disk ||
        !entry.live)
      continue;
    const std::string from = r.from + key.path.substr(r.to.size());
    auto old = index.get(r.folder, from);
    if (!old || !is_there(&*old) || old->disk->state.print.inode != o.disk.print.inode) continue;
    entry.disk = as_shown(old->disk->state, *entry.live);
    index.put(key.folder, key.path, entry);
    old->disk.reset();
    index.put(r.folder, from, *old);
  }
  return false;
}

}  // namespace syncline
