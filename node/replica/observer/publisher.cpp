#include "node/replica/observer/publisher.h"

#include "protocol/old_copy.h"
#include "protocol/rule.h"

namespace syncline::core {

// True for a chmod, a chown or a touch. Writing the same bytes again is a write, where the read can
// tell. While the node was down, all inodes may have changed with the disk.
static bool changes_only_attributes(const PathObservation& observation) {
  const PathEntry& entry = observation.entry;
  if (!entry.disk || (shown(entry) == Shown::unpublished && !entry.disk->revision)) return false;
  const Content& known = entry.disk->state.content;
  const bool has_new_mtime = known.mtime_ns != observation.content().mtime_ns;
  const bool is_written = observation.has_other_inode() ? has_new_mtime || !observation.offline
                                                        : has_new_mtime && observation.seen.written;
  return same_data(known, observation.content()) && !is_written;
}

// Says in the draft what the writer of the observed change has replaced.
static void follow_disk(Draft& draft, const PathObservation& observation, bool brought_along) {
  const PathEntry& entry = observation.entry;
  if (changes_only_attributes(observation)) {
    const OnDisk& disk = *entry.disk;
    const bool is_placeholder = shown(entry) == Shown::placeholder;
    draft.revise(is_placeholder ? placeholder(disk.state) : disk, disk.state.content);
    if (shown(entry) != Shown::unpublished) return;
    // See held_revision().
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
      if (RULE(found_edit_beats_found_removal,
               observation.offline && observation.content().kind == Kind::file))
        draft.date_after(entry.disk->hlc, Lead::found_edit);
      break;
    case Shown::unpublished:
      draft.follow(*entry.disk);
      break;
    case Shown::nothing:  // the writer has seen what a tombstone did
      if (has_tombstone(entry) && !brought_along) draft.follow(*entry.live);
      break;
    case Shown::placeholder:
      break;
  }
}

void Publisher::publish(const PathObservation& observation,
                        std::optional<Entries::Attachment> attachment) {
  if (RULE(receiver_holds_change, folder_.policy.receive_only()))
    return hold_unpublished(observation);
  const PathEntry& entry = observation.entry;
  if (RULE(equal_change_makes_no_revision,
           is_revised_to(entry, observation.content()) && changes_only_attributes(observation)))
    return folder_.paths.adopt_live(observation.path(), observation.seen.disk);
  // A file with the bytes that were synced is not torn.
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

// Says what the writer had seen, and when it wrote.
Draft Publisher::draft_of(const PathObservation& observation) const {
  // A new member's files may be an old copy. Their writer has seen nothing of what happened since.
  const bool brought_along = observation.offline && folder_.was_never_scanned();
  Draft draft(folder_.id, observation.path(), observation.content());
  follow_disk(draft, observation, brought_along);
  draft.date_after(observation.interrupted.value_or(Hlc{}));
  draft.written_ms = written_ms(observation, brought_along);
  return draft;
}

// Directories hold no bytes, and need no order among themselves.
static std::uint64_t date_of_old_copy(const PathObservation& observation, std::uint64_t now_ms) {
  if (observation.is_directory()) return Draft::kEarliest;
  const auto& live = observation.entry.live;
  const std::uint64_t live_ms = live ? origin_of(*live).hlc.ms() : UINT64_MAX;
  return std::min(old_copy_ms(now_ms), std::max<std::uint64_t>(live_ms, 1) - 1);
}

// Dates an offline change by its ctime, which an application cannot set.
std::optional<std::uint64_t> Publisher::written_ms(const PathObservation& observation,
                                                   bool brought_along) const {
  const Content& content = observation.content();
  if (!observation.offline) return std::nullopt;
  if (observation.in_old_copy) return date_of_old_copy(observation, folder_.env.now.wall_ms);
  if (RULE(torn_file_has_no_date, observation.may_be_torn))
    return Draft::kEarliest;  // no clock is trusted across a power loss
  // The owners and modes of a copy are often those of whoever made it. The originals must win.
  const bool is_copy =
      brought_along && !content.metadata.empty() && folder_.ledger.members.may_be_latecomer();
  if (is_copy && observation.is_directory()) return Draft::kEarliest;
  const Fingerprint& fingerprint = observation.seen.disk.fingerprint;
  std::uint64_t ms = folder_.env.now.wall_ms;  // a racy fingerprint is that of a write just now
  if (fingerprint.is_exact() && fingerprint.ctime_ns >= 1'000'000)
    ms = static_cast<std::uint64_t>(fingerprint.ctime_ns / 1'000'000);
  if (brought_along && content.kind == Kind::file) {  // a copy's ctime is the time of copying
    const auto mtime_ms = static_cast<std::uint64_t>(
        std::max<std::int64_t>(content.mtime_ns / 1'000'000 - is_copy, 1));
    ms = std::min(ms, std::max(mtime_ms, kOldCopiesEndMs));  // some tools date all files in 1970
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
    if (RULE(guessed_directory_follows_tombstone, entry.live)) draft.follow(*entry.live);
    draft.written_ms = Draft::kEarliest;
    folder_.ledger.write(std::move(draft), std::move(entry));
    folder_.table.mark(*path);
  }
}

void Publisher::remove(const std::string& path, const PathEntry& entry, const RemovalTime& time,
                       std::optional<Hlc> interrupted) {
  if (folder_.policy.ignores(path, entry)) return;
  if (!folder_.problems.is_stuck(path)) folder_.problems.clear(path);
  const Observation absence = observation_of(path);
  PathObservation observation{.seen = absence, .entry = entry, .interrupted = interrupted};
  if (crash_.explain(observation)) return folder_.post(path, PathChanged{});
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
  if (time.offline) {  // nobody knows when it happened
    draft.written_ms = Draft::kEarliest;
    draft.date_after(entry.disk->hlc, Lead::found_deletion);
    draft.is_found = true;
  } else if (RULE(removal_is_dated_by_its_event,
                  time.reported_ms && *time.reported_ms < folder_.env.now.wall_ms)) {
    draft.written_ms = time.reported_ms;
    draft.date_after(entry.disk->hlc, Lead::watched_change);
  }
  draft.on_disk = DiskState{};
  folder_.ledger.write(std::move(draft), std::move(observation.entry));
}

// Goes from the leaves up: a directory's tombstone does not hold while something below it lives.
void Publisher::remove_below(const std::string& directory, const RemovalTime& time) {
  std::vector<std::string> gone;
  any_below(folder_.index, folder_.id, directory,
            [&](const std::string& path, const PathEntry& entry) {
              if (is_on_disk(entry)) gone.push_back(path);
              return false;
            });
  std::ranges::sort(gone, preorder_less);  // the index orders very long paths differently
  for (auto path = gone.rbegin(); path != gone.rend(); ++path) {
    const PathEntry entry = folder_.get(*path);
    if (entry.disk) remove(*path, entry, time);
  }
}

void Publisher::remove_tree(const PathObservation& observation) {
  const RemovalTime time{observation.offline,
                         observation.is_absent() ? observation.seen.removed_ms : std::nullopt};
  if (disk_kind(observation.entry) == Kind::directory) remove_below(observation.path(), time);
  remove(observation.path(), observation.entry, time, observation.interrupted);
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
  // A power loss may have taken this directory and left its parent.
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
    folder_.paths.show_placeholder(observation.path(), observation.seen.disk);  // follows the peers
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
