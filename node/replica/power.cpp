// After a loss of power the disk may show what the index has forgotten: files that applies placed,
// versions that were published, and such with only part of their bytes. What the first scan finds
// new is therefore no news yet. It is listed as distrusted (in the index, so that a kill -9 changes
// nothing), and judged by the mark that an apply leaves on what it makes and by what the members
// know, once all of them have told. What nothing explains is an application's work, and published
// then.
#include <algorithm>

#include "node/replica/impl.h"

namespace syncline {

namespace {

constexpr std::size_t kJudgedAtOnce = 256;
constexpr std::uint64_t kStampLagMs =
    4;  // a kernel's tick: its stamps may be so much older than the change

std::uint64_t changed_ms(const Observation& o) {  // 0: too lately to be sure
  return static_cast<std::uint64_t>(std::max<std::int64_t>(o.disk.print.ctime_ns, 0) / 1'000'000);
}

bool same_bytes(const Content& a, const Content& b) {
  return a.kind == Kind::file && b.kind == Kind::file && a.hash == b.hash;
}
bool same(const Content& a, const Content& b) {
  return same_but_for_mtime(a, b) && a.mtime_ns == b.mtime_ns;
}

// Of what the index knew when power failed; else it may be ahead of the disk
// (Index::distrust_replayed).
bool was_synced(const PathEntry& entry) { return entry.disk && !entry.disk->state.print.racy(); }

// What was there had been synced: other bytes, and as many, are somebody's edit, which has put the
// time back.
bool is_edited(const PathEntry& entry, const Content& shown) {
  if (!was_synced(entry)) return false;
  const Content& known = entry.disk->state.content;
  return known.kind == Kind::file && known.size == shown.size && known.hash != shown.hash;
}

// Another file than the index knew there, and no older one.
bool is_replaced(const PathEntry& entry, const Fingerprint& shown) {
  if (!entry.disk || !entry.disk->state.present()) return false;
  const Fingerprint& known = entry.disk->state.print;
  return known.ctime_ns != 0 && known.inode != shown.inode &&
         shown.ctime_ns >= std::abs(known.ctime_ns);
}

// Somebody has set the mode of what the index knew there.
bool has_new_mode(const PathEntry& entry, const Observation& o) {
  if (!entry.disk || !same_bytes(entry.disk->state.content, o.disk.content) ||
      entry.disk->state.content.mode == o.disk.content.mode)
    return false;
  const std::int64_t known_ns = std::abs(entry.disk->state.print.ctime_ns);
  return known_ns != 0 && o.disk.print.ctime_ns > known_ns;
}

// The members have what was here and had been synced: no apply has put anything else there.
bool replaces_synced(const PathEntry& entry) {
  return was_synced(entry) && entry.live && entry.live->dot == entry.disk->dot;
}

// Bytes that never reached the disk are missing at the end, or read as zeros by the block: with
// neither, these are all of them, or somebody's edit.
bool is_complete(const Observation& o) {
  constexpr std::size_t kBlock = 512;
  if (!o.content || o.content->empty()) return false;
  const BytesView bytes = *o.content;
  for (std::size_t at = 0; at < bytes.size(); at += kBlock)
    if (bytes.substr(at, kBlock).find_first_not_of('\0') == BytesView::npos) return false;
  return true;
}

// Other bytes, with the time of this version, and no torn ones of it: there are more, or as many,
// and who put the time back changed the file once more by that.
bool is_edit_of(const Content& version, const Observation& o) {
  const Content& shown = o.disk.content;
  return version.size < shown.size ||
         (version.size == shown.size && shown.mtime_ns < o.disk.print.ctime_ns && is_complete(o));
}

// Of what was seen since the start: nothing but an application changes what is distrusted.
bool has_changed(const Fingerprint& seen, const Fingerprint& now) {
  return seen.inode != now.inode || seen.size != now.size || seen.mtime_ns != now.mtime_ns ||
         (seen.ctime_ns != now.ctime_ns && seen.ctime_ns != 0 && now.ctime_ns != 0);
}

// Complete, and written after this version, by the same clock.
bool is_after(const Content& version, const Observation& o) {
  const Content& shown = o.disk.content;
  if (version.kind != Kind::file || shown.kind != Kind::file || !is_complete(o)) return false;
  return version.mtime_ns < shown.mtime_ns ||
         (version.mtime_ns == shown.mtime_ns && is_edit_of(version, o));
}

// Nothing was there at the start, though the index was sure of it: no loss of power takes such a
// name. (A directory that an apply has just made to hold children looks alike, but is nobody's
// version.)
bool was_gone(const PathEntry& entry) {
  return entry.disk && entry.disk->state.present() && entry.disk->dot.seq > 0 &&
         entry.disk->state.print == Fingerprint{};
}

}  // namespace

void Replica::Impl::load_recovery() {
  const auto saved = index.meta(Index::recovery_meta);
  recovering = (saved && !saved->empty()) || index.distrusts_any();
  if (!saved || saved->size() < sizeof(std::uint64_t)) return;
  Reader r(BytesView(*saved).substr(sizeof(std::uint64_t)));
  while (r.left() >= sizeof(FolderId)) surveyed.insert(r.u32());
}

// All that the linked members knew when the links came up; a member that does not come is not
// waited for for ever.
bool Replica::Impl::has_heard_members() {
  if (heard_members) return true;
  const std::vector<NodeId>& known = member_ids();
  const bool all =
      known.size() > 1 && std::all_of(known.begin(), known.end(), [this](const NodeId& m) {
        const auto link = links.find(m);
        return m == options.self || (link != links.end() && link->second.greeted &&
                                     index.vector().covers(link->second.start_vector));
      });
  heard_members = all || now.mono_ms >= started_ms + tuning::hearing_ms;
  return heard_members;
}

// Looks once more at all that is distrusted, a slice at a time.
void Replica::Impl::tick_recovery() {
  // What was changed after the first start since is no leftover, however often the node is killed
  // before it has judged them all.
  const Bytes saved = index.meta(Index::recovery_meta).value_or(Bytes{});
  if (saved.size() >= sizeof(std::uint64_t))
    started_wall_ms = std::min(started_wall_ms, Reader(saved).u64());
  surveyed.insert(scanned.begin(), scanned.end());
  Writer w;
  w.u64(started_wall_ms);
  for (const FolderId folder : surveyed) w.u32(folder);
  if (w.data() != saved) index.put_meta(Index::recovery_meta, w.data());
  if (!has_heard_members()) return;
  recovery_waits = false;
  for (const FolderId folder : options.folders) {
    if (!scanned.contains(folder)) {
      recovery_waits = true;
      continue;
    }
    std::string& at = distrusted_at[folder];
    const auto slice = index.distrusted(folder, at, kJudgedAtOnce);
    for (const std::string& path : slice) effects.push_back(LookAt{folder, path});
    if (slice.empty()) continue;
    at = slice.back();
    recovery_waits = false;
    return;
  }
  if (recovery_waits) return;
  recovering = false;
  index.put_meta(Index::recovery_meta, "");
}

// What the index is sure of after a loss of power had been synced, though it may have been looked
// at in the tick of its writing only.
void Replica::Impl::note_synced(const PathKey& key, PathEntry& entry) {
  if (!entry.disk || !entry.disk->state.present() || entry.disk->dot.seq == 0 ||
      entry.disk->state.print.ctime_ns != 0)
    return;
  entry.disk->state.print.ctime_ns = 1;
  index.put(key.folder, key.path, entry);
}

// Whether what is seen may be left from before the loss of power; then it is listed.
bool Replica::Impl::is_suspect(const PathKey& key, const Observation& o, PathEntry& entry) {
  const bool present = o.state == Observation::State::present;
  const bool first_scan = !scanned.contains(key.folder);
  const bool listed = index.is_distrusted(key.folder, key.path);
  const bool failed = o.state == Observation::State::failed;  // what it is shows later
  if (failed && recovering && first_scan && !listed && !surveyed.contains(key.folder)) {
    note_synced(key, entry);
    index.distrust(key.folder, key.path);
  }
  if (listed && o.state == Observation::State::unchanged)
    index.trust(key.folder, key.path);  // as it was when the index was synced
  if (key.path == kRootPath || (!present && o.state != Observation::State::absent)) return false;
  if (!listed && !(recovering && first_scan && !surveyed.contains(key.folder))) return false;
  const std::uint64_t at_ms = changed_ms(o);
  const bool directory =
      present &&
      o.disk.content.kind == Kind::directory;  // its time changes with what applies do in it
  // What an earlier look has found just so is a leftover still, though a clock that was set back
  // may have come to its time since.
  const auto seen = suspects_seen.find(key);
  const bool as_before =
      listed && present && seen != suspects_seen.end() && seen->second.state.print == o.disk.print;
  const bool in_run = at_ms == 0 ? !first_scan || options.up_ms > 0
                                 : at_ms + kStampLagMs >= started_wall_ms &&
                                       at_ms <= now.wall_ms;  // later: the clock was set back
  const bool written =
      (in_run && !as_before) || (listed && present && seen != suspects_seen.end() &&
                                 has_changed(seen->second.state.print, o.disk.print));
  const bool made = listed && was_gone(entry);
  const bool fresh = present && (made || (!directory && written));
  if (fresh && listed) {  // an application's doing since the start
    const bool was_known = seen != suspects_seen.end() && seen->second.dot.seq > 0;
    if (was_known)
      entry.disk = seen->second;
    else
      entry.disk.reset();  // nobody knows what it had before its eyes
    settle_leftover(key, entry);
  }
  const bool was_unread = listed && !present && seen == suspects_seen.end() &&
                          was_synced(entry);  // an earlier look had failed
  if (fresh || (listed && !was_unread)) return !fresh;
  // Gone since the index knew it: removed by an application, or by an apply that the index has
  // forgotten. The members know.
  if (!present && !intents.contains(key)) {
    if (!entry.disk || !entry.disk->state.present()) return false;
    if (mode(key.folder) != FolderMode::receive_only) {  // there it comes again, if anybody has it
      entry.disk->state.print = {};
      index.put(key.folder, key.path, entry);
    }
  }
  if (present && entry.disk && same(entry.disk->state.content, o.disk.content)) return false;
  if (present) note_synced(key, entry);
  index.distrust(key.folder, key.path);
  return true;
}

void Replica::Impl::settle_leftover(const PathKey& key, const PathEntry& entry) {
  index.put(key.folder, key.path, entry);
  index.trust(key.folder, key.path);
  suspects_seen.erase(key);
}

// What is there is no version of anybody's: the live one takes its place. Where there is none, it
// goes.
void Replica::Impl::leave_to_live(const PathKey& key, const Observation& o, PathEntry& entry) {
  constexpr std::uint32_t made_mode =
      0755;  // of a directory that is made to hold others: this one was given another
  const bool is_given =
      !entry.live && o.disk.content.kind == Kind::directory && o.disk.content.mode != made_mode;
  if (is_given && has_heard_members() && index.has_live_child(key.folder, key.path))
    return publish_leftover(key, o, entry, true);
  entry.disk = OnDisk{o.disk, {}, {}, {}};
  settle_leftover(key, entry);
  if (entry.live || index.has_live_child(key.folder, key.path) ||
      mode(key.folder) == FolderMode::receive_only)
    return;
  Record record{.folder = key.folder, .path = key.path};
  record.hlc = Hlc{}.next();
  stamp(record);
  accept_own(std::move(record), entry, entry.disk, std::nullopt);
}

// True: the observation is dealt with, or waits for what the members know.
bool Replica::Impl::judge_leftover(const PathKey& key, const Observation& o, PathEntry& entry) {
  if ((!recovering && !index.distrusts_any()) || !is_suspect(key, o, entry)) return false;
  if (take_intent(key, o, entry)) return index.trust(key.folder, key.path), true;
  const bool heard = has_heard_members();
  if (o.state == Observation::State::absent && was_gone(entry) &&
      mode(key.folder) != FolderMode::receive_only) {
    if (!heard || !scanned.contains(key.folder)) return true;
    // Who wrote the newer version may never have seen what was here: a deletion that says it has
    // been seen would end its conflict.
    const bool forgotten =
        entry.live && (entry.live->dot != entry.disk->dot || ousted.contains(entry.disk->dot));
    if (forgotten) entry.disk.reset();
    settle_leftover(key, entry);
    if (!forgotten) observed_absent(key.folder, key.path, entry, true);
    return true;
  }
  if (o.state == Observation::State::absent && !heard) {
    if (!entry.disk || !entry.disk->state.present() || suspects_seen.contains(key)) return true;
    entry.disk.reset();  // who writes here from now on has nothing before his eyes: the next loss
                         // of power may come before all have told
    index.put(key.folder, key.path, entry);
    return index.distrust(key.folder, key.path), true;
  }
  if (o.state == Observation::State::absent) return !is_removal(key, entry);
  if (suspects_seen.size() < tuning::suspects_max || suspects_seen.contains(key)) {
    const bool known = o.mark && o.mark->whole && o.mark->untouched;
    suspects_seen.insert_or_assign(
        key, known ? OnDisk{o.disk, o.mark->dot, {}, o.mark->hlc} : OnDisk{o.disk, {}, {}, {}});
  }
  const Content& shown = o.disk.content;
  if (entry.live && same_but_for_mtime(entry.live->content, shown)) {
    const bool whole = same(entry.live->content, shown);
    entry.disk = whole ? OnDisk{o.disk, entry.live->dot, entry.live->context, entry.live->hlc}
                       : OnDisk{o.disk, {}, {}, {}};
    return settle_leftover(key, entry), path_changed(key.folder, key.path), true;
  }
  if (entry.disk && same(entry.disk->state.content, shown)) {
    entry.disk->state = o.disk;
    return settle_leftover(key, entry), true;
  }
  if (o.mark && judge_by_mark(key, o, entry)) return true;
  const bool ours =
      is_damaged(key, o, entry) || (shown.kind == Kind::directory && above_an_intent(key));
  if (ours && (entry.live || heard)) return leave_to_live(key, o, entry), true;
  if (!heard) return true;
  // What is in the place of a version that had been synced is an application's work, though it be
  // like something that was there before. (No apply makes a directory without a mark.)
  const bool put_upon = replaces_synced(entry);
  if (!put_upon && is_former(key, o, entry)) return settle_leftover(key, entry), true;
  if (shown.kind == Kind::directory && entry.live && !(put_upon && o.marks))
    return leave_to_live(key, o, entry), true;
  // Its mode was changed, by somebody who had it before him. (Not where this was there before:
  // another machine, made from the same image, has changed it there.)
  const bool older = changed_ms(o) != 0 && entry.live && changed_ms(o) < entry.live->hlc.ms() &&
                     node_of(entry.live->dot.actor) != options.self;
  if (entry.live && same_bytes(entry.live->content, shown) &&
      entry.live->content.mtime_ns == shown.mtime_ns && !older)
    entry.disk = OnDisk{
        {entry.live->content, o.disk.print}, entry.live->dot, entry.live->context, entry.live->hlc};
  // Without marks nobody can tell it from what an apply has made: it yields to whatever the members
  // have.
  publish_leftover(key, o, entry, !entry.live || (o.marks && shown.kind == Kind::file));
  return true;
}

// It went with the directory that an application has removed, or with the power before, which may
// have left an older version there: what the members know will tell.
bool Replica::Impl::may_be_taken(const PathKey& key, const PathEntry& entry) const {
  if (!index.is_distrusted(key.folder, key.path)) return false;
  const auto seen = suspects_seen.find(key);
  const bool was_unread = seen == suspects_seen.end() && was_synced(entry);
  if (was_gone(entry) || was_unread)
    return !heard_members;  // what had been removed may have been something newer
  return seen == suspects_seen.end() ||
         !same_but_for_mtime(entry.disk->state.content, seen->second.state.content);
}

// Its name may be one that the power took, unless something was seen there since the start. Who
// removed that knows the version that it was.
bool Replica::Impl::is_removal(const PathKey& key, PathEntry& entry) {
  const auto seen = suspects_seen.find(key);
  const bool removed = seen != suspects_seen.end();
  if (removed && entry.live && same_but_for_mtime(entry.live->content, seen->second.state.content))
    entry.disk = OnDisk{seen->second.state, entry.live->dot, entry.live->context, entry.live->hlc};
  else if (removed && seen->second.dot.seq > 0)
    entry.disk = seen->second;
  else if (!removed || (entry.disk && !replaces_synced(entry) &&
                        !same_but_for_mtime(entry.disk->state.content, seen->second.state.content)))
    entry.disk.reset();  // what he removed was something older (not where the index knew a synced
                         // one: that was an edit of it)
  settle_leftover(key, entry);
  return removed;
}

// An apply made it, unless an application has written into it since: then the version that was
// there is known, at least.
bool Replica::Impl::judge_by_mark(const PathKey& key, const Observation& o, PathEntry& entry) {
  const VersionMark& mark = *o.mark;
  const bool directory = o.disk.content.kind == Kind::directory;
  const bool told = mark.dot.seq == 0 || index.vector().covers(mark.dot);
  const bool heard = has_heard_members();
  const bool upon_known =
      entry.disk &&
      entry.disk->dot == mark.dot;  // else this is a later apply's, which the index has forgotten
  const bool edited = !mark.whole && ((upon_known && is_edited(entry, o.disk.content)) ||
                                      (mark.as_long && is_complete(o)));
  const bool torn = !directory && mark.untouched && !mark.whole && !edited;
  if (torn || (directory && told)) {
    if (entry.live || heard) leave_to_live(key, o, entry);
    return true;
  }
  const bool ours = directory || (mark.untouched && !edited);
  if (ours && !told && !heard) return true;
  const Dot known = entry.live ? entry.live->dot : Dot{};
  OnDisk there{o.disk, mark.dot, known == mark.dot ? entry.live->context : VersionVector{},
               mark.hlc};
  if (ours && told) {
    entry.disk = std::move(there);
    return settle_leftover(key, entry), true;
  }
  if (!heard) return true;
  there.state.content.hash = known == mark.dot ? entry.live->content.hash : Hash128{};
  // Touched, and perhaps without its bytes: then nobody has overwritten the whole ones, which are
  // listed.
  const bool lacking = !ours && !mark.whole && !edited && known == mark.dot &&
                       (o.disk.content.size < entry.live->content.size || !is_complete(o));
  if (lacking) there = OnDisk{o.disk, {}, {}, {}};
  entry.disk = std::move(there);
  if (!ours) return false;
  publish_leftover(key, o, entry,
                   false);  // nobody else has it any more: it lives on as this node's
  return true;
}

// Same time as a version that was here, but other bytes: they were on their way to the disk.
bool Replica::Impl::is_damaged(const PathKey& key, const Observation& o,
                               const PathEntry& entry) const {
  const Content& shown = o.disk.content;
  const auto is_own = [&](const Dot& dot) {
    return dot.actor != options.actor && node_of(dot.actor) == options.self;
  };
  const bool edited = is_edited(entry, shown);
  const auto gave_way = [&](const Content& c) {
    return is_replaced(entry, o.disk.print) && same_bytes(c, entry.disk->state.content);
  };
  const auto torn = [&](const Content& c) {
    return !gave_way(c) && c.kind == Kind::file && shown.kind == Kind::file &&
           c.mtime_ns == shown.mtime_ns && c.hash != shown.hash && !edited && !is_edit_of(c, o);
  };
  // Its applications have written later, as the members know: this is what they found, or had half
  // written. (Not what the index knew to be here and synced: whatever has taken its place is newer,
  // though the clock may be behind that version's time.)
  const auto superseded = [&](const Content& c, const Dot& dot, Hlc hlc) {
    if ((was_synced(entry) && dot == entry.disk->dot) || is_after(c, o) || gave_way(c))
      return false;
    return (c.kind == Kind::file || c.kind == Kind::symlink) && !same_bytes(c, shown) &&
           is_own(dot) && shown.mtime_ns <= c.mtime_ns && changed_ms(o) != 0 &&
           changed_ms(o) <= hlc.ms();
  };
  // What an apply has made has a mark, where there are such.
  const bool was_here = entry.live && (!o.marks || is_own(entry.live->dot));
  if (entry.live && ((was_here && torn(entry.live->content)) ||
                     superseded(entry.live->content, entry.live->dot, entry.live->hlc)))
    return true;
  const auto lost =
      index.conflicts_of(key.folder, key.path);  // they were here before what the index knows of
  if (std::any_of(lost.begin(), lost.end(),
                  [&](const Conflict& c) { return is_own(c.loser.dot) && torn(c.loser.content); }))
    return true;
  if (!entry.disk || !entry.disk->state.present()) return false;
  const Content& known = entry.disk->state.content;
  return (torn(known) && !was_synced(entry)) || superseded(known, entry.disk->dot, entry.disk->hlc);
}

// A version that the members know: it has lost, or the live version's writer had it before him.
bool Replica::Impl::is_former(const PathKey& key, const Observation& o, PathEntry& entry) const {
  for (const Conflict& c : index.conflicts_of(key.folder, key.path)) {
    if (!same_but_for_mtime(c.loser.content, o.disk.content)) continue;
    entry.disk = OnDisk{o.disk, c.loser.dot, c.loser.context, c.loser.hlc};
    return true;
  }
  const Content& shown = o.disk.content;
  if (!entry.live || shown.kind != Kind::file || (o.mark && !o.mark->untouched) ||
      has_new_mode(entry, o))
    return false;
  if (node_of(entry.live->dot.actor) == options.self && is_after(entry.live->content, o))
    return false;  // somebody has brought those bytes back
  // Nothing was done to it since its bytes were written, and the live version is that very file
  // with another mode: that was set later.
  const bool as_written = o.disk.print.ctime_ns == shown.mtime_ns &&
                          entry.live->content.mtime_ns == shown.mtime_ns &&
                          same_bytes(entry.live->content, shown);
  if (!as_written && entry.live->base != shown.hash) return false;
  // Somebody's touch or chmod: an apply would have left its mark.
  if (!as_written && o.marks && changed_ms(o) > entry.live->hlc.ms()) return false;
  entry.disk = OnDisk{o.disk, {}, {}, {}};
  return true;
}

// `at_its_time`: as of when the kernel says that it was written; else it is older than whatever it
// was not written upon.
void Replica::Impl::publish_leftover(const PathKey& key, const Observation& o, PathEntry entry,
                                     bool at_its_time) {
  if (mode(key.folder) == FolderMode::receive_only) {
    if (entry.live && o.disk.content.kind == Kind::symlink)
      return leave_to_live(key, o, entry);  // an apply's, most likely: links carry no marks
    index.trust(key.folder, key.path);
    suspects_seen.erase(key);
    return keep_unpublished(key.folder, o, std::move(entry));
  }
  Record record{.folder = key.folder, .path = key.path, .content = o.disk.content};
  // This node's own version may have got its time after this was written (from a look that was
  // under way, or from a clock ahead of this one).
  const bool by_apply =
      !o.marks || (o.mark && o.mark->untouched);  // then it has its time from another clock
  const bool upon_own = entry.live && !by_apply && node_of(entry.live->dot.actor) == options.self &&
                        is_after(entry.live->content, o);
  Hlc above = upon_own ? entry.live->hlc : Hlc{};
  // Names come back as they were: what was changed last before the known version was written was
  // not written upon it. (The index is never ahead of what has been synced; and this clock may be
  // behind that of the known version.) (What has its mtime from this very clock, too, is compared
  // by that. Another's version that was here and is dated after this start has its time from a
  // clock ahead of this one: if it was the first of its path, there was nothing before it that
  // could come back.)
  const bool is_own = entry.disk && node_of(entry.disk->dot.actor) == options.self;
  const bool later =
      entry.disk &&
      (is_own ? entry.disk->state.content.mtime_ns < o.disk.content.mtime_ns
              : entry.disk->context.empty() && entry.disk->hlc.ms() > started_wall_ms &&
                    index.conflicts_of(key.folder, key.path).empty());
  const std::int64_t then_ns =
      entry.disk ? -entry.disk->state.print.ctime_ns : 0;  // by this clock, if that is known
  const auto is_before = [&] {
    return then_ns > 0 ? o.disk.print.ctime_ns < then_ns
                       : !later && changed_ms(o) < entry.disk->hlc.ms();
  };
  // Removed while an application still wrote into it, before another's version came: the name may
  // have come back since.
  const bool other_file = entry.disk && !is_own && entry.disk->state.print.inode != 0 &&
                          entry.disk->state.print.inode != o.disk.print.inode;
  const bool older = !o.mark && entry.disk && !was_synced(entry) && changed_ms(o) != 0 &&
                     !same_bytes(entry.disk->state.content, o.disk.content) &&
                     (other_file || is_before());
  // It has lost already, and an apply of what won may be forgotten: whoever wrote this need not
  // have seen it, and would end its conflict.
  const auto lost =
      o.mark || !entry.disk ? std::nullopt : index.conflict(key.folder, key.path, entry.disk->dot);
  if (entry.disk && entry.disk->dot.seq > 0 && !older && !(lost && !lost->resolved) &&
      !ousted.contains(entry.disk->dot)) {
    record.context = entry.disk->context;
    record.context.raise(entry.disk->dot);
    if (entry.disk->state.content.kind == Kind::file) record.base = entry.disk->state.content.hash;
    above = std::max(above, entry.disk->hlc);
  }
  record.hlc = above.next();
  if (at_its_time)
    record.hlc = changed_ms(o) == 0
                     ? next_time(above)
                     : std::max(record.hlc, past_time(std::min(changed_ms(o), now.wall_ms)));
  clock.observe(record.hlc);
  stamp(record);
  keep_signature(o, entry);
  index.trust(key.folder, key.path);
  suspects_seen.erase(key);
  const OnDisk disk{o.disk, record.dot, record.context, record.hlc};
  std::optional<Entries::Attachment> attachment;
  if (o.content && !o.content->empty()) attachment = Entries::Attachment{Encoding::raw, *o.content};
  accept_own(std::move(record), std::move(entry), disk, std::move(attachment));
}

}  // namespace syncline
