#include "node/replica/observer/observer.h"

#include "node/replica/api/rollback_keys.h"
#include "node/replica/base/first_sync.h"
#include "node/replica/observer/copied_paths.h"
#include "node/replica/observer/inheritance.h"
#include "protocol/rule.h"

namespace syncline::core {

Observer::Observer(FolderScope& folder, const Peers& peers, const LogSender& sender,
                   DeltaCache& deltas, IntentLog& intents)
    : first_scan(folder),
      crash(folder, intents),
      power_loss(folder),
      publisher(folder, crash, power_loss),
      holds(folder, publisher),
      removals(folder, publisher, sender),
      folder_(folder),
      peers_(peers),
      deltas_(deltas) {}

void Observer::observe(const Observation& seen) {
  const std::string& path = seen.path;
  PathObservation observation{seen, folder_.get(path), !folder_.scanned};
  // Nobody has confirmed the rules that a server with a key brings, so the cluster's stay.
  const bool are_own_rules = path == kIgnoreFile && is_joining_by_key(folder_.env) &&
                             folder_.stage == FolderScope::Stage::awaits_rules;
  observation.in_old_copy = observation.offline && (are_own_rules || first_scan.reads_old_copy());
  if (power_loss.covers(path)) observation.offline = observation.may_be_torn = true;
  PathEntry& entry = observation.entry;
  // A path that vanished while it was ignored is not published as a deletion. Changes of ignored
  // paths are meant to stay local, even once the rule is gone.
  if (observation.is_absent() && entry.held == Held::ignored && entry.disk &&
      !folder_.policy.ignores(path, entry))
    entry = folder_.paths.vacate(path);
  inspect(observation);
  power_loss.on_observed(observation);
}

void Observer::observe_unverified(const Observation& seen) {
  const std::string& path = seen.path;
  const PathEntry entry = folder_.get(path);
  if (!folder_.scanned || !entry.pending() || !is_on_disk(entry) || crash.has_intent(path)) return;
  // The file may really have been deleted. A peer's mere chmod or chown must not bring it back.
  if (entry.live->revision && same_data(disk_state(entry).content, entry.live->content)) return;
  folder_.ledger.replace_signature(folder_.id, path, disk_state(entry).content, {}, nullptr);
  folder_.paths.vacate(path);
  folder_.problems.clear_stuck(path);
  folder_.post(path, PathInspected{.changed = true});
}

void Observer::inspect(PathObservation& observation) {
  const Observation& seen = observation.seen;
  const std::string& path = seen.path;
  const PathEntry& entry = observation.entry;
  if (folder_.policy.ignores(seen, entry)) return on_ignored(observation);
  const bool changed = observation.is_present() && disk_state(entry) != seen.disk;
  if (!changed && !observation.is_absent() && folder_.policy.is_still_kept(path, entry)) {
    // A failed read does not show that the directory is still there. A file may have replaced it.
    if (RULE(unread_kept_directory_is_read_again, !observation.is_conclusive()))
      return compare(observation);
    return folder_.problems.clear(path);
  }
  release_hold(observation);
  // The path is missing because this node was killed while renaming its directory, and not because
  // an application has deleted it.
  if (RULE(crashed_rename_explains_absence, crash.follow_rename(observation))) return;
  verify_copied_path(folder_, observation);
  update_problem(observation);
  if (lacks_live_metadata(crash, observation))
    await_live_metadata(observation);
  else if (!is_left_by_crash(observation))
    compare(observation);
  if (!is_publishing(path)) folder_.post(path, PathInspected{changed});
}

void Observer::on_ignored(PathObservation& observation) {
  const std::string& path = observation.path();
  const Policy& policy = folder_.policy;
  PathEntry& entry = observation.entry;
  // Something ignored has replaced a synced version, such as a directory that a rule matches in the
  // place of a file. Publish that version's deletion, or the peers would wait for its bytes for
  // ever.
  if (RULE(ignored_entry_replaces_version,
           observation.is_present() && is_on_disk(entry) && shows_version(entry) &&
               (entry.held == Held::no || entry.held == Held::ignored) &&
               !policy.ignores(path, entry))) {
    if (!remove_tree(observation)) return;
    entry = folder_.get(path);
  }
  crash.forget(path);
  // A peer's version needs the path, but something ignored occupies it. Recording that in the index
  // excludes the path from syncing, so that the version is not fetched again and again.
  if (RULE(ignored_entry_keeps_version_out,
           observation.is_present() && exists(entry) && !policy.ignores(path, live_kind(entry)))) {
    entry = folder_.paths.show_placeholder(path, observation.seen.disk);
  } else if (observation.is_present() && is_on_disk(entry) && entry.held != Held::unpublished) {
    // An ignored file that has changed no longer is the version that the index has. If it is ever
    // synced again, it counts as a new file.
    if (entry.disk->state.content.hash != observation.content().hash ||
        disk_kind(entry) != observation.content().kind)
      entry = folder_.paths.vacate(path);
  } else if (RULE(removed_ignored_file_is_forgotten,
                  observation.is_absent() && entry.held == Held::ignored)) {
    // An ignored file was removed. The index must forget it, or it would be used as a source of its
    // content.
    entry = folder_.paths.vacate(path);
  }
  folder_.paths.update_hold(path);
  folder_.post(path, PathInspected{.ignored = true});
  folder_.problems.clear(path);
}

void Observer::release_hold(PathObservation& observation) {
  PathEntry& entry = observation.entry;
  if (entry.held != Held::kept && !(entry.held == Held::ignored && observation.is_conclusive()))
    return;
  entry = folder_.paths.clear_hold(observation.path());
}

void Observer::update_problem(const PathObservation& observation) {
  if (observation.is_present() && observation.seen.read_bytes > 0)
    folder_.damaged.remove(observation.seen.disk);
  // A directory stays on the list of unread paths, because its stat succeeds even if it cannot be
  // listed.
  if (observation.is_conclusive() && observation.content().kind != Kind::directory)
    folder_.problems.mark_read(observation.path());
  if (!observation.is_conclusive() || folder_.problems.is_unsupported(observation.path())) return;
  if (observation.seen.problem.empty()) return folder_.problems.clear(observation.path());
  folder_.problems.report(observation.path(), observation.seen.problem,
                          observation.seen.problem_kind);
}

// Records the file as belonging to no version, so that the *live* (winning) version is applied
// again. That changes only the attributes.
void Observer::await_live_metadata(PathObservation& observation) {
  crash.forget(observation.path());
  publisher.keep_signature(observation);
  observation.entry = folder_.paths.show_placeholder(observation.path(), observation.seen.disk);
}

bool Observer::is_left_by_crash(PathObservation& observation) {
  const bool had_intent = crash.has_intent(observation.path());
  if (crash.explain(observation)) return true;
  if (observation.entry.disk) return false;
  if (had_intent && observation.is_absent())
    publisher.discard_if_unused(parent_of(observation.path()));
  if (!observation.is_directory() || !crash.has_intent_below(observation.path())) return false;
  observation.entry = folder_.paths.show_placeholder(observation.path(), observation.seen.disk);
  return true;
}

void Observer::compare(PathObservation& observation) {
  const std::string& path = observation.path();
  const PathEntry& entry = observation.entry;
  switch (observation.seen.state) {
    case Seen::unchanged:
      // During the read, the index has dropped the state that the file was compared with. So read
      // again.
      if (!entry.disk) folder_.table.mark(path);
      return;
    case Seen::busy:  // the file is open for writing, and is read again when it is closed
      return;
    case Seen::unsupported:
    case Seen::failed:
      return folder_.problems.report_unreadable(path, observation.seen.problem,
                                                observation.seen.problem_kind, is_on_disk(entry));
    case Seen::absent:
      if (path != kRootPath && is_on_disk(entry) && remove_below(observation))
        publisher.remove(observation);
      return;
    case Seen::present:
      return on_present(observation);
  }
}

// Publishes the removal of the entries, if the index has a directory at the observed path. Returns
// false if that takes further steps. The caller must then stop, and on_emptied() calls it again.
bool Observer::remove_below(const PathObservation& observation) {
  if (disk_kind(observation.entry) != Kind::directory || observation.emptied) return true;
  const auto make_callback = [&]() -> DirectoryRemovals::OnEmptied {
    folder_.table.begin_removing(observation.path());
    return [this, seen = observation.seen, offline = observation.offline,
            interrupted = observation.interrupted, may_be_torn = observation.may_be_torn,
            in_old_copy = observation.in_old_copy](const RemovalTime& time) {
      on_emptied({.seen = seen,
                  .entry = folder_.get(seen.path),
                  .offline = offline,
                  .interrupted = interrupted,
                  .may_be_torn = may_be_torn,
                  .in_old_copy = in_old_copy,
                  .emptied = time});
    };
  };
  return removals.begin(observation.path(), publisher.removal_time(observation), make_callback);
}

// Like remove_below(), but also publishes the removal of the path itself.
bool Observer::remove_tree(const PathObservation& observation) {
  if (!remove_below(observation)) return false;
  publisher.remove(observation);
  return true;
}

// The claim has kept the node's own jobs away, so the observation still follows all of them. The
// ignore rules may have changed, though.
void Observer::on_emptied(PathObservation observation) {
  if (folder_.policy.ignores(observation.seen, observation.entry)) {
    on_ignored(observation);
  } else {
    compare(observation);
    folder_.post(observation.path(), PathInspected{.changed = observation.is_present()});
  }
  folder_.table.end_read(observation.seen, PathTable::ReadEnd::done);
}

// If the index has a file above the observed path, a directory has taken that file's place.
void Observer::remove_files_above(const PathObservation& observation) {
  for (auto above = parent_of(observation.path()); !above.empty(); above = parent_of(above)) {
    if (is_leaf_on_disk(folder_.peek(above)))
      publisher.remove(above, folder_.get(above), publisher.removal_time(observation),
                       observation.interrupted);
  }
}

void Observer::on_present(PathObservation& observation) {
  const std::string& path = observation.path();
  PathEntry& entry = observation.entry;
  const bool replaces_directory =
      disk_kind(entry) == Kind::directory && !observation.is_directory();
  remove_files_above(observation);
  if (is_on_disk(entry) && is_unmodified(observation)) return;
  // Refuse what the folder's settings do not allow, such as a symlink that points out of the
  // folder. A link that was synced before `safe_links` was turned on stays synced.
  if (auto why = folder_.policy.traits.refusal(path, observation.content());
      !why.empty() && !same_data(disk_state(entry).content, observation.content())) {
    if (is_on_disk(entry) && !remove_tree(observation)) return;
    return folder_.problems.report_unreadable(path, std::move(why), ProblemKind::unsupported_file,
                                              false);
  }
  if (replaces_directory && !remove_below(observation)) return;
  if (path == kRootPath && !is_on_disk(entry) && folder_.ledger.members.may_have_joined_later() &&
      !folder_.policy.receive_only()) {
    // A new member's root directory gets the earliest date, so that the cluster's attributes win.
    Draft root(folder_.id, path, observation.content());
    root.written_ms = Draft::kEarliest;
    root.on_disk = observation.seen.disk;
    return folder_.ledger.write(std::move(root), entry);
  }
  entry = folder_.get(path);
  // The first scan has found a copy of a version that has yet to be applied, so no new version is
  // needed. The exception is a directory that a node has brought back automatically (a revival):
  // that may be undone later, and a directory that an application has made must stay.
  if (RULE(found_copy_is_adopted,
           observation.offline && entry.pending() && entry.live->cause != Cause::revival &&
               same_but_for_mtime(entry.live->content, observation.content())))
    return adopt_live(observation);
  if (!start_delta(observation)) publisher.publish(observation, attachment_for(observation));
}

// Returns true if the observation shows no change by an application, so that nothing is published.
bool Observer::is_unmodified(PathObservation& observation) {
  const Observation& seen = observation.seen;
  PathEntry& entry = observation.entry;
  const DiskState& known = entry.disk->state;
  const bool untouched = !seen.written && known.content.kind == Kind::file &&
                         known.fingerprint.is_exact() && known.fingerprint == seen.disk.fingerprint;
  // The bytes have changed although inode, size and timestamps have not. That is bit rot, which
  // must not be replicated.
  if (RULE(rot_is_not_published, untouched && known.content.hash != observation.content().hash)) {
    folder_.damaged.add(seen.path, known);
    return true;
  }
  // Replacing a file by an identical copy counts as a write, so that a concurrent deletion on
  // another server does not silently remove it.
  const bool replaced =
      !observation.offline && known.fingerprint.is_known() && observation.has_other_inode();
  if (replaced || known.content != observation.content()) return false;
  if (known != seen.disk) {
    entry = folder_.paths.refresh(seen.path, seen.disk);
    publisher.keep_signature(observation);
  }
  if (observation.is_directory()) publisher.discard_if_unused(seen.path);
  return true;
}

// The live version's bytes are here already: the folder is a copy, or the index was lost.
void Observer::adopt_live(const PathObservation& observation) {
  const PathEntry& entry = observation.entry;
  // Whoever put these bytes here has overwritten the previous version on purpose, so a conflict
  // about that version is resolved. After a crash or a restore of the index, that is not certain.
  if (shows_version(entry) && entry.disk->state.content.hash != observation.content().hash &&
      !observation.interrupted && folder_.env.load(index_behind_key(folder_.id)).empty())
    folder_.ledger.conflicts.resolve(folder_.id, observation.path(), entry.disk->dot);
  publisher.keep_signature(observation);
  folder_.paths.adopt_live(observation.path(), observation.seen.disk);
}

// Returns true if the observation will be published once its delta is made.
bool Observer::start_delta(const PathObservation& observation) {
  const Observation& seen = observation.seen;
  const Content& content = observation.content();
  if (observation.interrupted || observation.may_be_torn || content.kind != Kind::file ||
      seen.content || disk_kind(observation.entry) != Kind::file || folder_.policy.receive_only())
    return false;
  const Hash128 base = observation.entry.disk->state.content.hash;
  const auto signature = base == content.hash ? nullptr : folder_.index.signature(base);
  if (!signature || signature->file_bytes == 0) return false;
  folder_.table.begin_publishing(seen.path);
  const auto max_bytes = std::min<std::size_t>(content.size / 2, DeltaCache::kMaxDeltaBytes);
  MakeDeltaJob job{seen.path, seen.disk.fingerprint, signature, seen.signature,
                   base,      content.hash,          max_bytes};
  const auto done = [this, seen, offline = observation.offline, base](const auto& delta) {
    on_delta(seen, offline, base, delta);
  };
  folder_.jobs.start<Result<SharedBytes>>(seen.path, Priority::bulk, std::move(job), done);
  return true;
}

void Observer::on_delta(const Observation& seen, bool offline, const Hash128& base,
                        const Result<SharedBytes>& delta) {
  const std::string& path = seen.path;
  const PathObservation observation{seen, folder_.get(path), offline};
  // The file has changed again while the delta was computed, or its entry in the index was reset.
  const bool outdated =
      !observation.entry.disk || (!delta && delta.error().code == Error::Code::busy);
  // The edit was held back only for its delta. It is published even if no delta could be made.
  if (RULE(edit_is_published_after_delta, !outdated)) {
    std::optional<Entries::Attachment> attachment;
    // Peers that do not get the delta with the version will ask for it.
    if (RULE(delta_is_kept_for_peers, delta)) deltas_.add(base, seen.disk.content.hash, *delta);
    // A small delta is sent with the version, which saves a round trip.
    if (RULE(small_delta_travels_inline, delta && delta->size() <= limits::inline_content_bytes))
      attachment = {Encoding::delta, *delta};
    publisher.publish(observation, std::move(attachment));
    folder_.post(path, PathInspected{.changed = true});
  }
  // Nothing was published for an outdated read, so it is repeated.
  const bool reads_again = RULE(outdated_delta_is_read_again, outdated);
  folder_.table.end_read(seen,
                         reads_again ? PathTable::ReadEnd::outdated : PathTable::ReadEnd::done);
}

std::optional<Entries::Attachment> Observer::attachment_for(const PathObservation& observation) {
  const Observation& seen = observation.seen;
  if (observation.is_directory() && !seen.vacated.empty())
    return {{Encoding::raw, SharedBytes(Bytes(seen.vacated))}};
  if (!seen.content || seen.content->empty() || do_peers_have(observation)) return std::nullopt;
  return {{Encoding::raw, *seen.content}};
}

// True if the peers probably have the file's bytes already, so that these are not sent with the
// version. This makes renaming a directory cheap. A peer that lacks the bytes asks for them.
bool Observer::do_peers_have(const PathObservation& observation) {
  const Hash128& hash = observation.content().hash;
  const PathEntry& entry = observation.entry;
  if (disk_state(entry).content.hash == hash || (entry.live && entry.live->content.hash == hash))
    return true;
  // Most new files are not copies. After many such files in a row, only a sample is looked up.
  constexpr unsigned kRun = 64, kSampleOneIn = 8;
  if (SHORTCUT(++unique_in_a_row_ > kRun && unique_in_a_row_ % kSampleOneIn != 0)) return false;
  for (const std::string& path : folder_.index.paths_with(folder_.id, hash, 2)) {
    const PathEntry& copy = folder_.peek(path);
    if (!shows_version(copy) ||
        peers_.any([&](const Peer& peer) { return !peer.vector.covers(copy.disk->dot); }))
      continue;
    unique_in_a_row_ = 0;
    return true;
  }
  return false;
}

// The inodes are compared because the index may have another file under the old name than the one
// that was renamed.
bool Observer::proves_vacated(const Observation& moved) const {
  return !moved.vacated.empty() && moved.disk.content.kind == Kind::file &&
         disk_state(folder_.peek(moved.path)) == moved.disk &&
         disk_kind(folder_.peek(moved.vacated)) != Kind::directory &&
         disk_state(folder_.peek(moved.vacated)).fingerprint.inode == moved.disk.fingerprint.inode;
}

}  // namespace syncline::core
