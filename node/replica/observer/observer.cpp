#include "node/replica/observer/observer.h"

#include "node/replica/api/rollback_keys.h"
#include "node/replica/observer/inheritance.h"
#include "protocol/rule.h"

namespace syncline::core {

Observer::Observer(FolderScope& folder, const Peers& peers, DeltaCache& deltas, IntentLog& intents)
    : first_scan(folder),
      crash(folder, intents),
      power_loss(folder),
      publisher(folder, crash, power_loss),
      holds(folder, publisher),
      folder_(folder),
      peers_(peers),
      deltas_(deltas) {}

void Observer::observe(const Observation& seen) {
  const std::string& path = seen.path;
  PathObservation observation{seen, folder_.get(path), !folder_.scanned};
  observation.in_old_copy = observation.offline && first_scan.reads_old_copy();
  if (power_loss.covers(path)) observation.offline = observation.may_be_torn = true;
  PathEntry& entry = observation.entry;
  // A path that vanished while it was ignored was not deleted.
  if (observation.is_absent() && entry.held == Held::ignored && entry.disk &&
      !folder_.policy.ignores(path, entry))
    entry = folder_.paths.vacate(path);
  inspect(observation);
  power_loss.on_judged(observation);
}

void Observer::observe_unverified(const Observation& seen) {
  const std::string& path = seen.path;
  const PathEntry entry = folder_.get(path);
  if (!folder_.scanned || !entry.pending() || !is_on_disk(entry) || crash.has_intent(path)) return;
  // A change of attributes must not undo a deletion.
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
  if (!changed && !observation.is_absent() && folder_.policy.is_still_kept(path, entry))
    return folder_.problems.clear(path);
  release_hold(observation);
  if (RULE(crashed_rename_explains_absence, crash.follow_rename(observation))) return;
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
  // Something ignored has replaced a version that is not ignored.
  if (RULE(ignored_entry_replaces_version,
           observation.is_present() && is_on_disk(entry) && shows_version(entry) &&
               (entry.held == Held::no || entry.held == Held::ignored) &&
               !policy.ignores(path, entry))) {
    publisher.remove_tree(observation);
    entry = folder_.get(path);
  }
  crash.forget(path);
  if (RULE(ignored_entry_keeps_version_out,
           observation.is_present() && exists(entry) && !policy.ignores(path, live_kind(entry)))) {
    entry =
        folder_.paths.show_placeholder(path, observation.seen.disk);  // keeps the live version out
  } else if (observation.is_present() && is_on_disk(entry) && entry.held != Held::unpublished) {
    // A changed file is no version any more. If it is ever synced again, it is a new file.
    if (entry.disk->state.content.hash != observation.content().hash ||
        disk_kind(entry) != observation.content().kind)
      entry = folder_.paths.vacate(path);
  } else if (RULE(removed_ignored_file_is_forgotten,
                  observation.is_absent() && entry.held == Held::ignored)) {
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
  // A stat of a directory succeeds even if no scan can list it.
  if (observation.is_conclusive() && observation.content().kind != Kind::directory)
    folder_.problems.mark_read(observation.path());
  if (!observation.is_conclusive() || folder_.problems.is_unsupported(observation.path())) return;
  if (observation.seen.problem.empty()) return folder_.problems.clear(observation.path());
  folder_.problems.report(observation.path(), observation.seen.problem,
                          observation.seen.problem_kind);
}

// Makes the path pending. Its apply changes only the attributes.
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
      if (!entry.disk) folder_.table.mark(path);  // the index was told to forget the path meanwhile
      return;
    case Seen::busy:  // another read follows its close
      return;
    case Seen::unsupported:
    case Seen::failed:
      return folder_.problems.report_unreadable(path, observation.seen.problem,
                                                observation.seen.problem_kind, is_on_disk(entry));
    case Seen::absent:
      if (path != kRootPath && is_on_disk(entry)) publisher.remove_tree(observation);
      return;
    case Seen::present:
      return on_present(observation);
  }
}

// If the index has a file above the observed path, a directory has taken that file's place.
void Observer::remove_files_above(const PathObservation& observation) {
  for (auto above = parent_of(observation.path()); !above.empty(); above = parent_of(above)) {
    if (is_leaf_on_disk(folder_.peek(above)))
      publisher.remove(above, folder_.get(above), {observation.offline}, observation.interrupted);
  }
}

void Observer::on_present(PathObservation& observation) {
  const std::string& path = observation.path();
  PathEntry& entry = observation.entry;
  const bool replaces_directory =
      disk_kind(entry) == Kind::directory && !observation.is_directory();
  remove_files_above(observation);
  if (is_on_disk(entry) && is_no_news(observation)) return;
  // A link that was synced before safe_links was turned on stays synced.
  if (auto why = folder_.policy.traits.refusal(path, observation.content());
      !why.empty() && !same_data(disk_state(entry).content, observation.content())) {
    if (is_on_disk(entry)) publisher.remove_tree(observation);
    return folder_.problems.report_unreadable(path, std::move(why), ProblemKind::unsupported_file,
                                              false);
  }
  if (replaces_directory) publisher.remove_below(path, {observation.offline});
  if (path == kRootPath && !is_on_disk(entry) && folder_.ledger.members.may_be_latecomer() &&
      !folder_.policy.receive_only()) {
    Draft root(folder_.id, path, observation.content());  // a new member's root follows the others'
    root.written_ms = Draft::kEarliest;
    root.on_disk = observation.seen.disk;
    return folder_.ledger.write(std::move(root), entry);
  }
  entry = folder_.get(path);
  // A revival may be undone. The directory that an application has made must outlast that.
  if (RULE(found_copy_is_adopted,
           observation.offline && entry.pending() && entry.live->cause != Cause::revival &&
               same_but_for_mtime(entry.live->content, observation.content())))
    return adopt_live(observation);
  if (!start_delta(observation)) publisher.publish(observation, attachment_for(observation));
}

// Returns true if the difference from the known state is no application's write.
bool Observer::is_no_news(PathObservation& observation) {
  const Observation& seen = observation.seen;
  PathEntry& entry = observation.entry;
  const DiskState& known = entry.disk->state;
  const bool untouched = !seen.written && known.content.kind == Kind::file &&
                         known.fingerprint.is_exact() && known.fingerprint == seen.disk.fingerprint;
  if (RULE(rot_is_not_published, untouched && known.content.hash != observation.content().hash)) {
    folder_.damaged.add(seen.path, known);
    return true;
  }
  // An equal copy in the path's place is a write: a deletion elsewhere has not seen it.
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
  // Whoever put them here has seen what was here before.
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
  // The file has changed meanwhile, or the index was told to forget it.
  const bool outdated =
      !observation.entry.disk || (!delta && delta.error().code == Error::Code::busy);
  if (RULE(edit_is_published_after_delta, !outdated)) {
    std::optional<Entries::Attachment> attachment;
    if (RULE(delta_is_kept_for_peers, delta)) deltas_.add(base, seen.disk.content.hash, *delta);
    if (RULE(small_delta_travels_inline, delta && delta->size() <= limits::inline_content_bytes))
      attachment = {Encoding::delta, *delta};
    publisher.publish(observation, std::move(attachment));
    folder_.post(path, PathInspected{.changed = true});
  }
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

// Lets a renamed folder travel as names, not bytes. A peer that lacks the bytes asks for them.
bool Observer::do_peers_have(const PathObservation& observation) {
  const Hash128& hash = observation.content().hash;
  const PathEntry& entry = observation.entry;
  if (disk_state(entry).content.hash == hash || (entry.live && entry.live->content.hash == hash))
    return true;
  // Most new files are no copies. After a run of such files, only a sample is looked up.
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

// The index may have another file under the old name than the one that has moved. The inode tells.
bool Observer::proves_vacated(const Observation& moved) const {
  return !moved.vacated.empty() && moved.disk.content.kind == Kind::file &&
         disk_state(folder_.peek(moved.path)) == moved.disk &&
         disk_state(folder_.peek(moved.vacated)).fingerprint.inode == moved.disk.fingerprint.inode;
}

}  // namespace syncline::core
