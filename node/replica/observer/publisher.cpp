#include "node/replica/observer/publisher.h"

#include <utility>

#include "protocol/access_rule.h"
#include "protocol/old_copy.h"
#include "protocol/rule.h"

namespace syncline::core {

// True for a chmod, a chown or a touch. Writing the same bytes again counts as a write, if the read
// can detect it. A new inode alone proves no write if the node was down, because the folder may
// have been moved to another disk.
static bool changes_only_attributes(const PathObservation& observation) {
  const PathEntry& entry = observation.entry;
  if (!entry.disk || (shown(entry) == Shown::unpublished && !entry.disk->revision)) return false;
  const Content& known = entry.disk->state.content;
  const bool has_new_mtime = known.mtime_ns != observation.content().mtime_ns;
  const bool is_written = observation.has_other_inode() ? has_new_mtime || !observation.offline
                                                        : has_new_mtime && observation.seen.written;
  return same_data(known, observation.content()) && !is_written;
}

// True if the disk may show a later change than the watcher has reported so far. The ctime of a
// directory cannot tell, because it changes with the directory's entries.
static bool is_ahead_of_report(const PathTable& table, const PathObservation& observation,
                               const ReportTime& report) {
  if (observation.is_absent()) {
    const PendingRead* read = table.read_at(observation.path());
    if (!read) read = table.waiting(observation.path());  // the old name of a renamed file
    return !read || !read->reported.is_removal;
  }
  const std::int64_t ctime_ms = observation.seen.disk.fingerprint.ctime_ns / 1'000'000;
  return !observation.is_directory() && std::cmp_greater(ctime_ms, report.wall_ms);
}

// Returns the logical clock's reading when the watcher reported the change, if it has done so.
static std::optional<Hlc> time_of_report(const FolderScope& folder,
                                         const PathObservation& observation) {
  if (observation.offline) return std::nullopt;
  const ReportTime report = folder.table.report_time(observation.path());
  const Hlc time = changes_only_attributes(observation) ? report.of_any : report.of_data;
  const Hlc now = folder.ledger.clock.now();
  const bool is_clock_corrected = time > now || time.epoch() != now.epoch();
  const bool is_reported = RULE(change_is_dated_by_its_report, time != Hlc{});
  if (!is_reported || is_clock_corrected ||
      RULE(unreported_change_is_dated_now, is_ahead_of_report(folder.table, observation, report)))
    return std::nullopt;
  return time;
}

// Records in the draft which version the application has replaced. `predates_tombstone` means that
// the file was there before this node knew of the path's deletion, if there is one.
static void follow_disk(Draft& draft, const PathObservation& observation, bool predates_tombstone) {
  const PathEntry& entry = observation.entry;
  if (changes_only_attributes(observation)) {
    const OnDisk& disk = *entry.disk;
    const bool is_placeholder = shown(entry) == Shown::placeholder;
    draft.revise(is_placeholder ? placeholder(disk.state) : disk, disk.state.content);
    if (shown(entry) != Shown::unpublished) return;
    // The folder was receive-only when an earlier chmod or chown happened. held_revision() in
    // transitions.cpp has marked those changes by setting `mode_by` or `metadata_by` to the id of
    // the version that wrote the data.
    draft.changes_mode |= disk.revision->mode_by == disk.revision->origin.dot;
    draft.changes_metadata |= disk.revision->metadata_by == disk.revision->origin.dot;
    return;
  }
  switch (shown(entry)) {
    case Shown::version:
      if (observation.interrupted) {
        draft.follow(*entry.disk);
      } else {
        draft.overwrite(*entry.disk);
      }
      // If one server edited a file and another deleted it, both while their nodes were down, the
      // edit must win even if its server's clock is behind.
      if (RULE(found_edit_beats_found_removal,
               observation.offline && observation.content().kind == Kind::file))
        draft.date_after(entry.disk->hlc, Lead::found_edit);
      break;
    case Shown::unpublished:
      draft.follow(*entry.disk);
      break;
    case Shown::nothing:  // the path was empty, so the writer has seen the effect of its deletion
      if (has_tombstone(entry) && !predates_tombstone) draft.follow(*entry.live);
      break;
    case Shown::placeholder:
      break;
  }
}

// Returns a date at which a file from a backup or a server image loses to the path's current
// version, and to such files that were found earlier. Directories have no data to lose, and all get
// the earliest date.
static std::uint64_t date_of_old_copy(const PathObservation& observation, std::uint64_t now_ms) {
  if (observation.is_directory()) return Draft::kEarliest;
  const auto& live = observation.entry.live;
  const std::uint64_t live_ms = live ? origin_of(*live).hlc.ms() : UINT64_MAX;
  return std::min(old_copy_ms(now_ms), std::max<std::uint64_t>(live_ms, 1) - 1);
}

void Publisher::publish(const PathObservation& observation,
                        std::optional<Entries::Attachment> attachment) {
  // A local change in a receive-only folder is listed, but never sent to the peers.
  if (RULE(receiver_holds_change, folder_.policy.receive_only()))
    return hold_unpublished(observation);
  const PathEntry& entry = observation.entry;
  if (observation.path() == kIgnoreFile && keeps_rules_local(observation)) return;
  // The same chmod or chown has run on a peer, which has published it already.
  if (RULE(equal_change_makes_no_revision,
           is_revised_to(entry, observation.content()) && changes_only_attributes(observation)))
    return folder_.paths.adopt_live(observation.path(), observation.seen.disk);
  // A power loss may have left the file incomplete (*torn*), unless its bytes match the index.
  const bool may_be_torn = observation.may_be_torn && !changes_only_attributes(observation) &&
                           (entry.disk || !observation.in_old_copy);
  Draft draft = may_be_torn ? power_loss_.draft_of(observation) : draft_of(observation);
  draft.is_found = observation.offline;
  draft.on_disk = observation.seen.disk;
  draft.attachment = std::move(attachment);
  const auto& revision = draft.record.revision;
  if (!entry.live || (revision ? revision->origin >= origin_of(*entry.live)
                               : folder_.ledger.time_of(draft) > origin_of(*entry.live).hlc))
    publish_parents(observation.path());
  keep_signature(observation);
  folder_.ledger.write(std::move(draft), entry);
}

// A send-only folder does not get the cluster's ignore file. So a deploy that writes the folder's
// own file has not seen the cluster's rules, and must not replace them. Returns true if that is the
// case. The file is then kept as the loser of a conflict, unless its bytes are the same as before.
bool Publisher::keeps_rules_local(const PathObservation& observation) {
  const PathEntry& entry = observation.entry;
  const Content& found = observation.content();
  if (!folder_.policy.send_only() ||
      folder_.policy.hold_for(observation.path(), entry) != Held::unapplied ||
      same_bytes(entry.live->content, found))
    return false;
  const Content before = disk_state(entry).content;
  if (same_bytes(before, found)) {
    folder_.paths.refresh(observation.path(), observation.seen.disk);
    return true;
  }
  if (!RULE(sender_replaces_no_unseen_rules, folder_.policy.lacks_cluster_rules(entry)))
    return false;
  Draft draft(folder_.id, observation.path(), found);
  draft.written_ms = date_of_old_copy(observation, folder_.env.now.wall_ms);
  draft.on_disk = observation.seen.disk;
  if (shows_version(entry))  // the application has overwritten the earlier loser
    folder_.ledger.conflicts.resolve(folder_.id, observation.path(), entry.disk->dot);
  folder_.ledger.write(std::move(draft), entry);
  return true;
}

// Returns a draft that says which versions the application had seen, and when it wrote.
Draft Publisher::draft_of(const PathObservation& observation) const {
  // The files that a new member starts with may be an outdated copy. Their writer has seen none of
  // the cluster's later changes.
  const bool is_preexisting = observation.offline && folder_.was_never_scanned();
  Draft draft(folder_.id, observation.path(), observation.content());
  const std::optional<Hlc> reported = time_of_report(folder_, observation);
  const auto& live = observation.entry.live;
  const bool is_live_own = live && origin_of(*live).dot.actor == folder_.env.options.actor;
  // A peer has changed the path while this file waited for its read.
  const bool is_overtaken = reported && live && !is_live_own && !observation.is_directory() &&
                            origin_of(*live).hlc > reported->next();
  follow_disk(draft, observation,
              is_preexisting || RULE(waiting_file_has_not_seen_deletion, is_overtaken));
  draft.date_after(observation.interrupted.value_or(Hlc{}));
  draft.written_ms = written_ms(observation, is_preexisting);
  if (!reported) return draft;
  // A node's versions of a path must ascend with their dots, because a context that covers one of
  // them covers all earlier ones.
  if (is_live_own) draft.date_after(live->hlc);
  draft.date_after(draft.record.hlc, Lead::watched_change);
  draft.date_after(*reported);
  draft.written_ms = reported->ms();
  return draft;
}

// Returns the wall-clock time of an unreported change, or nullopt for now. One that happened while
// the node was not watching is dated by the file's ctime, which an application cannot set.
std::optional<std::uint64_t> Publisher::written_ms(const PathObservation& observation,
                                                   bool is_preexisting) const {
  const Content& content = observation.content();
  if (!observation.offline) return std::nullopt;
  if (observation.in_old_copy) return date_of_old_copy(observation, folder_.env.now.wall_ms);
  // After a power loss, a recent ctime may stem from the node's own forgotten work, and must not
  // make the file win.
  if (RULE(torn_file_has_no_date, observation.may_be_torn)) return Draft::kEarliest;
  // A folder that was copied to a new member often has the owners and modes of whoever copied it.
  // So its files are dated slightly earlier, and the originals win.
  const bool is_copy =
      is_preexisting && !content.metadata.empty() && folder_.ledger.members.may_have_joined_later();
  if (is_copy && observation.is_directory()) return Draft::kEarliest;
  const Fingerprint& fingerprint = observation.seen.disk.fingerprint;
  // An inexact fingerprint (the result of stat) means that the file was written just before the
  // read, so it is dated now.
  std::uint64_t ms = folder_.env.now.wall_ms;
  if (fingerprint.is_exact() && fingerprint.ctime_ns >= 1'000'000)
    ms = static_cast<std::uint64_t>(fingerprint.ctime_ns / 1'000'000);
  if (is_preexisting && content.kind == Kind::file) {  // a copy's ctime is the time of copying
    const auto mtime_ms = static_cast<std::uint64_t>(
        std::max<std::int64_t>(content.mtime_ns / 1'000'000 - is_copy, 1));
    // Some tools date all files in 1970, but those dates are reserved for files from backups.
    ms = std::min(ms, std::max(mtime_ms, kOldCopiesEndMs));
  }
  return ms < folder_.env.now.wall_ms ? std::optional(ms) : std::nullopt;
}

// Records the directories above `child` as being on disk, where no read has reported them yet.
// Their events may have been lost, but a path that was seen proves them. Without these records
// Ledger::revive_directories() would order the directories to be made, perhaps after the
// application has removed them. A read follows, which finds their real attributes or their removal.
void Publisher::publish_parents(const std::string& child) {
  std::vector<std::string> unknown;
  for (auto above = parent_path(child); !above.empty(); above = parent_path(above)) {
    const PathEntry& entry = folder_.peek(above);
    if (entry.disk || entry.behind()) break;
    unknown.emplace_back(above);
  }
  for (auto path = unknown.rbegin(); path != unknown.rend(); ++path) {
    PathEntry entry = folder_.get(*path);
    Draft draft(folder_.id, *path, implicit_directory());
    draft.on_disk = {implicit_directory(), {}};
    // The application has created a deleted directory again, so this must win against the
    // tombstone.
    if (RULE(guessed_directory_follows_tombstone, entry.live)) draft.follow(*entry.live);
    draft.written_ms = Draft::kEarliest;
    folder_.ledger.write(std::move(draft), std::move(entry));
    folder_.table.mark(*path);
  }
}

// A directory that an apply has made for its files is no version on the disk yet. It stands for the
// live one.
static Hlc origin_of_removed(const PathEntry& directory) {
  if (RULE(made_directory_stands_for_live_one, !shows_version(directory) && directory.live))
    return origin_of(*directory.live).hlc;
  return origin_of(directory.disk.value_or(OnDisk{})).hlc;
}

void Publisher::remove(const std::string& path, const PathEntry& entry, const RemovalTime& time,
                       std::optional<Hlc> interrupted) {
  if (folder_.policy.ignores(path, entry)) return;
  if (!folder_.problems.is_stuck(path)) folder_.problems.clear(path);
  const Observation absence = observation_of(path);
  PathObservation observation{.seen = absence, .entry = entry, .interrupted = interrupted};
  if (crash_.explain(observation)) return folder_.post(path, PathChanged{});
  const bool is_rule = is_leaf_on_disk(entry) && is_access_rule(path);
  // VanishedRules has postponed the rule's own read, for which requests may be waiting.
  if (is_rule && folder_.table.waiting(path)) folder_.table.mark(path);
  // An access rule that has only stayed for its directory's sake is deleted already. And if a
  // send-only folder's own ignore file goes, the cluster's stays.
  if (folder_.policy.keeps_rule(path, entry) ||
      (path == kIgnoreFile && folder_.policy.lacks_cluster_rules(entry))) {
    folder_.paths.vacate(path);
    return folder_.post(path, PathChanged{});
  }
  if (RULE(lost_file_is_fetched_again,
           time.may_be_lost && shows_version(entry) && entry.held == Held::no) &&
      !RULE(logged_deletion_is_believed, folder_.index.has_lost_deletion(folder_.id, path)))
    return fetch_again(path, entry);
  // A local deletion in a receive-only folder is listed, but never sent to the peers.
  if (RULE(receiver_holds_removal, folder_.policy.receive_only()))
    return hold_unpublished(observation);
  if (shown(entry) == Shown::placeholder) return folder_.paths.drop_placeholder(path);
  Draft draft(folder_.id, path);
  if (observation.interrupted) {
    draft.follow(*entry.disk);
  } else {
    draft.overwrite(*entry.disk);
  }
  draft.date_after(observation.interrupted.value_or(Hlc{}));
  if (time.offline) {  // the time is unknown, so the deletion loses to any concurrent write
    draft.written_ms = Draft::kEarliest;
    draft.date_after(entry.disk->hlc, Lead::found_deletion);
    draft.is_found = true;
  } else if (RULE(removal_is_dated_by_its_event,
                  time.reported_ms && *time.reported_ms < folder_.env.now.wall_ms)) {
    // Publishing the deletion of a large directory takes seconds. With the time of the watcher's
    // event, it does not win against files that other servers write in those seconds.
    draft.written_ms = time.reported_ms;
    draft.date_after(entry.disk->hlc, Lead::watched_change);
  }
  if (RULE(rule_goes_with_its_directory, is_rule && time.with_directory)) {
    set_went_with_directory(draft.record, origin_of_removed(folder_.peek(parent_path(path))));
  } else if (RULE(rule_goes_with_a_replaced_directory, is_rule && time.in_new_directory)) {
    set_went_with_directory(draft.record, kDirectoryMadeAnew);
  }
  draft.on_disk = DiskState{};
  folder_.ledger.write(std::move(draft), std::move(observation.entry));
}

// Makes the path pending, so that its live version is applied again.
void Publisher::fetch_again(const std::string& path, const PathEntry& entry) {
  if (is_leaf_on_disk(entry) && exists(entry)) power_loss_.count_lost_file();
  folder_.ledger.replace_signature(folder_.id, path, disk_state(entry).content, {}, nullptr);
  folder_.paths.vacate(path);
  folder_.post(path, PathChanged{});
}

// The read brings no time if something has taken the path's place, or if it has waited for longer
// than the watcher's Removals are kept.
RemovalTime Publisher::removal_time(const PathObservation& observation) const {
  if (observation.emptied) return *observation.emptied;
  RemovalTime time{observation.offline, std::nullopt, power_loss_.may_be_lost(observation)};
  time.in_new_directory = observation.seen.is_directory_gone;
  if (observation.is_absent() && observation.seen.removed_ms)
    time.reported_ms = observation.seen.removed_ms;
  else if (const auto reported = time_of_report(folder_, observation))
    time.reported_ms = reported->ms();
  return time;
}

void Publisher::remove(const PathObservation& observation) {
  remove(observation.path(), observation.entry, removal_time(observation), observation.interrupted);
  discard_if_unused(parent_of(observation.path()));
}

void Publisher::discard(const std::string& path, const PathEntry& entry) {
  Draft draft(folder_.id, path);
  draft.written_ms = Draft::kEarliest;
  folder_.ledger.write(std::move(draft), entry);
}

void Publisher::discard_if_unused(const std::string& directory) {
  if (directory.empty()) return;
  const PathEntry entry = folder_.get(directory);
  // A power loss may have removed this directory, but left a parent that was created along with it.
  if (RULE(unused_grandparent_is_discarded, !entry.live && !entry.disk))
    return discard_if_unused(parent_of(directory));
  if (!is_on_disk(entry) || shows_version(entry) || entry.held != Held::no || exists(entry) ||
      folder_.has_live_child(directory))
    return;
  if (entry.live) {
    folder_.post(directory, PathChanged{});
  } else {
    discard(directory, entry);
  }
}

void Publisher::hold_unpublished(const PathObservation& observation) {
  if (observation.path() == kRootPath)
    // A change of the root directory is not kept as a local change. The cluster's attributes are
    // applied to it again.
    folder_.paths.show_placeholder(observation.path(), observation.seen.disk);
  else
    folder_.paths.hold_unpublished(observation.path(), observation.seen.disk,
                                   observation.interrupted.value_or(Hlc{}));
}

void Publisher::keep_signature(const PathObservation& observation) {
  folder_.ledger.replace_signature(folder_.id, observation.path(),
                                   disk_state(observation.entry).content,
                                   observation.content().hash, observation.seen.signature.get());
}

}  // namespace syncline::core
