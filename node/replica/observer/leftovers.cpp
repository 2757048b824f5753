#include "node/replica/observer/leftovers.h"

namespace syncline::core {

namespace {

// True if a synced file has other bytes of the same length: an edit that has put the mtime back.
bool is_edit_of_synced(const Finding& finding) {
  const Content known = disk_state(finding.entry).content;
  return was_synced(finding.entry) && known.kind == Kind::file &&
         known.size == finding.content().size && known.hash != finding.content().hash;
}

// True if another inode than the known one is there, and no older one.
bool has_newer_inode(const Finding& finding) {
  const Fingerprint known = disk_state(finding.entry).print, found = finding.seen.disk.print;
  return known.ctime_ns != 0 && known.inode != found.inode &&
         found.ctime_ns >= std::abs(known.ctime_ns);
}

// True if somebody has changed only the attributes of the known file.
bool has_new_attributes(const Finding& finding) {
  const DiskState known = disk_state(finding.entry);
  return same_bytes(known.content, finding.content()) &&
         !same_but_for_mtime(known.content, finding.content()) && known.print.ctime_ns != 0 &&
         finding.seen.disk.print.ctime_ns > std::abs(known.print.ctime_ns);
}

// True if the synced version is still live. Then no apply has put anything else there.
bool is_synced_and_live(const PathEntry& entry) {
  return was_synced(entry) && entry.live && entry.live->dot == entry.disk->dot;
}

// Bytes that never reached the disk are missing at the end, or read as whole sectors of zeros.
bool has_no_holes(const Observation& seen) {
  constexpr std::size_t kSectorBytes = 512;
  if (!seen.content || seen.content->empty()) return false;
  const BytesView bytes = *seen.content;
  for (std::size_t at = 0; at < bytes.size(); at += kSectorBytes) {
    if (bytes.substr(at, kSectorBytes).find_first_not_of('\0') == BytesView::npos) return false;
  }
  return true;
}

// For a file with the mtime of `version` and other bytes: true if it cannot be a torn copy.
// Putting an mtime back leaves a later ctime.
bool is_edit_of(const Content& version, const Observation& seen) {
  const Content& found = seen.disk.content;
  return version.size < found.size ||
         (version.size == found.size && found.mtime_ns < seen.disk.print.ctime_ns &&
          has_no_holes(seen));
}

// True for an intact file that was written after `version`. Both times must be of one clock.
bool is_written_after(const Content& version, const Observation& seen) {
  const Content& found = seen.disk.content;
  if (version.kind != Kind::file || found.kind != Kind::file || !has_no_holes(seen)) return false;
  return version.mtime_ns < found.mtime_ns ||
         (version.mtime_ns == found.mtime_ns && is_edit_of(version, seen));
}

}  // namespace

bool Leftovers::judge(Finding& finding) {
  if (power_.recovering() && distrusted_.awaits_attributes(finding)) return true;
  if (!power_.may_have_leftovers() ||
      !distrusted_.check(finding, crash_.has_intent(finding.path())))
    return false;
  if (crash_.explain(finding)) return distrusted_.trust(finding.path(), finding.entry), true;
  if (finding.is_absent()) return judge_absent(finding);
  judge_present(finding);
  return true;
}

void Leftovers::settle(Finding& finding, std::optional<OnDisk> disk) {
  finding.entry.disk = std::move(disk);
  distrusted_.trust(finding.path(), finding.entry);
}

bool Leftovers::judge_absent(Finding& finding) {
  PathEntry& entry = finding.entry;
  const bool heard = power_.has_heard_members();
  if (was_missing(entry) && !folder_.policy.receive_only()) {
    if (!heard || !folder_.scanned) return true;
    // A forgotten apply may have removed it. Our deletion would then close its conflict.
    if (entry.live && (entry.live->dot != entry.disk->dot || displaced_.contains(entry.disk->dot)))
      return settle(finding, std::nullopt), true;
    settle(finding, entry.disk);
    finding.offline = true;
    return publisher_.remove_tree(finding), true;
  }
  const OnDisk* before = distrusted_.last_seen(finding.path());
  if (!before) {  // the power loss may have taken the name
    if (heard || is_on_disk(entry)) settle(finding, std::nullopt);
    if (!heard) folder_.ledger.distrust(folder_.id, finding.path());
    return true;
  }
  if (!heard) return true;
  // An application has removed it since the boot. Finds out which version that was.
  const Content& removed = before->state.content;
  if (entry.live && same_but_for_mtime(entry.live->content, removed))
    settle(finding, as_version(before->state, *entry.live));
  else if (before->dot.seq > 0)
    settle(finding, *before);
  else if (is_synced_and_live(entry) || same_but_for_mtime(disk_state(entry).content, removed))
    settle(finding, entry.disk);
  else
    settle(finding, std::nullopt);  // an older one
  return false;
}

void Leftovers::judge_present(Finding& finding) {
  const Observation& seen = finding.seen;
  const Content& found = finding.content();
  PathEntry& entry = finding.entry;
  distrusted_.remember(seen);
  if (entry.live && same_but_for_mtime(entry.live->content, found)) {
    settle(finding, as_version_if_equal(seen.disk, *entry.live));
    return folder_.post(seen.path, PathChanged{});
  }
  if (disk_state(entry).content == found) {
    entry.disk->state = seen.disk;
    return settle(finding, entry.disk);
  }
  if (seen.mark && judge_by_mark(finding)) return;
  const bool heard = power_.has_heard_members();
  const bool ours =
      is_damaged(finding) || (finding.is_directory() && crash_.has_intent_below(seen.path));
  if (ours && (entry.live || heard)) return yield_to_live(finding);
  if (!heard) return;
  const bool by_application = is_synced_and_live(entry);
  if (const auto former = by_application ? std::nullopt : as_former_version(finding))
    return settle(finding, former);
  // Our implied version of a directory is only an earlier look at it.
  if (!entry.live || (entry.live->base == kImpliedBase && is_own(entry.live->dot)))
    return publish(finding, true);
  if (finding.is_directory() && !(by_application && seen.marks)) return yield_to_live(finding);
  // The live file with another mode is somebody's chmod. Not if it is older than that version: then
  // a clone of this machine has changed the mode.
  const Record& live = *entry.live;
  const bool older = ctime_ms(seen) != 0 && ctime_ms(seen) < live.hlc.ms() && !is_own(live.dot);
  if (same_bytes(live.content, found) && live.content.mtime_ns == found.mtime_ns && !older)
    entry.disk = as_version({live.content, seen.disk.print}, live);
  // Without marks it may be the work of an apply, so it must lose to what the members have.
  publish(finding, seen.marks && found.kind == Kind::file);
}

// An apply has made the file. Returns false if an application has changed it since; Finding::entry
// then names the version that it was.
bool Leftovers::judge_by_mark(Finding& finding) {
  const Observation& seen = finding.seen;
  const VersionMark& mark = *seen.mark;
  PathEntry& entry = finding.entry;
  const bool has_record = folder_.index.vector().covers(mark.dot);
  const bool heard = power_.has_heard_members();
  const bool is_known = entry.disk && entry.disk->dot == mark.dot;
  const bool edited = !mark.whole && ((is_known && is_edit_of_synced(finding)) ||
                                      (mark.as_long && has_no_holes(seen)));
  const bool torn = !mark.whole && !edited;
  if (finding.is_directory() ? has_record : mark.untouched && torn) {
    if (entry.live || heard) yield_to_live(finding);
    return true;
  }
  const bool ours = finding.is_directory() || (mark.untouched && !edited);
  const bool is_live = entry.live && entry.live->dot == mark.dot;
  OnDisk marked{seen.disk, mark.dot, is_live ? entry.live->context : VersionVector{}, mark.hlc};
  // A mark says nothing of owners and ACLs. If those differ, the version is applied again.
  if (ours && is_live && !same_attributes(entry.live->content, finding.content()))
    return yield_to_live(finding), true;
  if (ours && has_record) return settle(finding, std::move(marked)), true;
  if (!heard) return true;
  marked.state.content.hash = is_live ? entry.live->content.hash : Hash128{};
  // Whoever touched a torn file has not seen the whole version, which must become a conflict.
  const DiskState known = disk_state(entry);
  const bool was_torn = is_live && shown(entry) == Shown::placeholder &&
                        known.print.inode == seen.disk.print.inode &&
                        !same_bytes(known.content, entry.live->content);
  const bool lacks_bytes =
      !ours &&
      (was_torn || (torn && is_live &&
                    (finding.content().size < entry.live->content.size || !has_no_holes(seen))));
  entry.disk = lacks_bytes ? placeholder(seen.disk) : std::move(marked);
  if (ours) publish(finding, false);  // no member has the version any more
  return ours;
}

// True for a torn copy of a known version, or for what a later local write has overwritten.
bool Leftovers::is_damaged(const Finding& finding) const {
  const Observation& seen = finding.seen;
  const Content& found = finding.content();
  const PathEntry& entry = finding.entry;
  const auto of_earlier_run = [&](const Dot& dot) {
    return dot.actor != folder_.env.options.actor && is_own(dot);
  };
  const auto was_replaced = [&](const Content& version) {
    return has_newer_inode(finding) && same_bytes(version, entry.disk->state.content);
  };
  const auto is_torn = [&](const Content& version) {
    return version.kind == Kind::file && found.kind == Kind::file &&
           version.mtime_ns == found.mtime_ns && version.hash != found.hash &&
           !was_replaced(version) && !is_edit_of_synced(finding) && !is_edit_of(version, seen);
  };
  const auto precedes = [&](const Content& version, const Dot& dot, Hlc time) {
    // Whatever replaces a synced version is newer, even by a clock that is behind.
    if ((was_synced(entry) && dot == entry.disk->dot) || is_written_after(version, seen) ||
        was_replaced(version))
      return false;
    return (version.kind == Kind::file || version.kind == Kind::symlink) &&
           !same_bytes(version, found) && of_earlier_run(dot) &&
           found.mtime_ns <= version.mtime_ns && ctime_ms(seen) != 0 && ctime_ms(seen) <= time.ms();
  };
  if (const auto& live = entry.live) {
    const bool may_lack_mark = !seen.marks || of_earlier_run(live->dot);
    if ((may_lack_mark && is_torn(live->content)) || precedes(live->content, live->dot, live->hlc))
      return true;
  }
  for (const Conflict& conflict : folder_.conflicts_of(seen.path)) {
    if (of_earlier_run(conflict.loser.dot) && is_torn(conflict.loser.content)) return true;
  }
  if (!is_on_disk(entry)) return false;
  const Content& known = entry.disk->state.content;
  return (is_torn(known) && !was_synced(entry)) ||
         precedes(known, entry.disk->dot, entry.disk->hlc);
}

// Recognises a version that has lost, or that the live version has overwritten.
std::optional<OnDisk> Leftovers::as_former_version(const Finding& finding) const {
  const Observation& seen = finding.seen;
  const Content& found = finding.content();
  for (const Conflict& conflict : folder_.conflicts_of(seen.path)) {
    if (same_but_for_mtime(conflict.loser.content, found))
      return as_version(seen.disk, conflict.loser);
  }
  const auto& live = finding.entry.live;
  if (!live || found.kind != Kind::file || (seen.mark && !seen.mark->untouched))
    return std::nullopt;
  if (is_own(live->dot) && is_written_after(live->content, seen)) return std::nullopt;
  const bool lacks_later_chmod = seen.disk.print.ctime_ns == found.mtime_ns &&
                                 live->content.mtime_ns == found.mtime_ns &&
                                 same_bytes(live->content, found);
  const bool is_untouched_base = live->base == found.hash && !has_new_attributes(finding) &&
                                 !(seen.marks && ctime_ms(seen) > live->hlc.ms());
  if (lacks_later_chmod || is_untouched_base) return placeholder(seen.disk);
  return std::nullopt;
}

// The finding is nobody's work. The live version replaces it; without one it is removed.
void Leftovers::yield_to_live(Finding& finding) {
  const PathEntry& entry = finding.entry;
  const bool has_children = folder_.has_live_child(finding.path());
  const bool has_own_mode =
      finding.is_directory() && finding.content().mode != implicit_directory().mode;
  if (!entry.live && has_own_mode && has_children && power_.has_heard_members())
    return publish(finding, true);
  settle(finding, placeholder(finding.seen.disk));
  if (!entry.live && !has_children && !folder_.policy.receive_only())
    publisher_.discard(finding.path(), entry);
}

// True if the finding's writer has seen the version that the index has on disk. A power loss can
// also bring an older file back.
bool Leftovers::was_written_over_known(const Finding& finding) const {
  const Observation& seen = finding.seen;
  if (!shows_version(finding.entry) || displaced_.contains(finding.entry.disk->dot)) return false;
  if (seen.mark) return true;
  const OnDisk& known = *finding.entry.disk;
  // It has lost, so a forgotten apply may have replaced it before the write.
  if (folder_.ledger.conflicts.find_open(folder_.id, seen.path, known.dot)) return false;
  if (was_synced(finding.entry) || ctime_ms(seen) == 0 ||
      same_bytes(known.state.content, finding.content()))
    return true;
  const Fingerprint& print = known.state.print;
  const bool own = is_own(known.dot);
  // An applied file keeps its mark through a write. Its inode number may have been used again.
  const bool lacks_mark = seen.marks && known.state.content.kind == Kind::file;
  if (!own && (lacks_mark || (print.inode != 0 && print.inode != seen.disk.print.inode)))
    return false;
  if (print.ctime_ns < 0) return seen.disk.print.ctime_ns >= -print.ctime_ns;  // see Fingerprint
  if (ctime_ms(seen) >= known.hlc.ms()) return true;
  // The HLC may come from a clock that is ahead. Before a path's first version there was no file.
  if (own) return known.state.content.mtime_ns < finding.content().mtime_ns;
  return known.context.empty() && known.hlc.ms() > power_.boot_wall_ms() &&
         folder_.conflicts_of(seen.path).empty();
}

void Leftovers::publish(Finding& finding, bool dated_by_ctime) {
  const Observation& seen = finding.seen;
  const PathEntry& entry = finding.entry;
  // Links carry no marks. In a receive-only folder they most likely come from an apply.
  if (folder_.policy.receive_only() && entry.live && finding.content().kind == Kind::symlink)
    return yield_to_live(finding);
  settle(finding, entry.disk);
  if (folder_.policy.receive_only()) return publisher_.publish(finding);
  Draft draft(folder_.id, seen.path, finding.content());
  if (was_written_over_known(finding)) draft.overwrite(*entry.disk);
  // Our own earlier version may have got its HLC after this file was written.
  const bool has_local_mtime = seen.marks && !(seen.mark && seen.mark->untouched);
  if (entry.live && has_local_mtime && is_own(entry.live->dot) &&
      is_written_after(entry.live->content, seen))
    draft.date_after(entry.live->hlc);
  if (!dated_by_ctime)
    draft.written_ms = Draft::kEarliest;
  else if (ctime_ms(seen) != 0)
    draft.written_ms = std::min(ctime_ms(seen), folder_.env.now.wall_ms);
  draft.on_disk = seen.disk;
  if (seen.content && !seen.content->empty()) draft.attachment = {Encoding::raw, *seen.content};
  publisher_.keep_signature(finding);
  folder_.ledger.write(std::move(draft), entry);
}

void Leftovers::relist(const Record& loser) {
  if (loser.folder != folder_.id) return;
  const auto live = folder_.get(loser.path).live;
  if (live && live->dot == loser.dot) displaced_.insert(loser.dot);
  if (live && !worth_a_conflict(live->content, loser.content)) return;
  folder_.ledger.conflicts.open(loser, live ? live->dot : loser.dot);
  if (live) folder_.ledger.conflicts.resolve_overwritten_by(*live);
}

}  // namespace syncline::core
