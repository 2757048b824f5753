#include "node/replica/tree/tree.h"

#include "node/replica/observer/displaced_writes.h"
#include "protocol/rule.h"

namespace syncline::core {

Tree::Tree(Env& env, Ledger& ledger, const Gossip& gossip, TreeResources& shared, FolderId id,
           const FolderSettings& settings)
    : folder_(env, ledger, id, settings),
      transfers_(folder_, shared.budget),
      contents_(folder_, gossip.peers, shared.wants, shared.deltas, tasks_),
      observer_(folder_, gossip.peers, gossip.sender, shared.deltas, shared.intents),
      reader_(folder_, observer_, gossip),
      applier_(folder_, tasks_, shared.budget, contents_, observer_, shared.intents,
               shared.durability, gossip.peers),
      scheduler_(folder_, tasks_, shared.budget, transfers_, contents_.locks, observer_, applier_,
                 gossip.peers),
      kept_rules_(folder_, tasks_, gossip.peers),
      changes_(folder_, gossip.peers, tasks_, applier_.retries, applier_.renames) {
  contents_.kept.recheck();
}

std::vector<JobId> Tree::close() {
  contents_.fetcher.cancel_all();
  applier_.forget_intents();
  observer_.crash.forget_all();
  observer_.power_loss.forget_all();
  return folder_.jobs.running();
}

void Tree::deliver(InternalEvent& event) {
  const std::string& path = event.path;
  const Overloaded handlers{
      [&](PathChanged&) {
        scheduler_.on_changed(path);
        kept_rules_.on_entry(path);
        changes_.on_entry(path);
        observer_.holds.release_below(path);
        blocked_.update(path);
      },
      [&](VersionArrived& arrival) {
        // The directory may only have been waiting for the deletion of its access rule.
        if (arrival.kind == Kind::deleted && folder_.peek(path).held == Held::kept &&
            is_access_rule(path))
          folder_.post(parent_of(path), ChildRemoved{});
        scheduler_.on(path, std::move(arrival));
        kept_rules_.on_entry(path);
        changes_.on_entry(path);
        observer_.holds.release_below(path);
        blocked_.update(path);
      },
      [&](ChildRemoved&) {
        applier_.retries.expedite(path);
        observer_.publisher.discard_if_unused(path);
        folder_.paths.release(path, Held::kept);
      },
      [&](PathInspected& body) {
        scheduler_.on(path, body);
        kept_rules_.on_entry(path);
      },
      [&](TaskEnded& body) {
        scheduler_.on(path, body);
        changes_.on_entry(path);
      },
      [&](LockGranted&) { applier_.on_lock_granted(path); },
      [&](PathUnblocked& body) {
        if (body.is_read) return reader_.on_turn(path);
        applier_.on_turn(path);
      },
      [](ReadAnswered& body) { body.answer(); },
      [&](RenameEnded& body) { scheduler_.on(path, body); },
      [&](ContentSuperseded& body) {
        if (!has_task(path)) contents_.fetcher.drop_staged(body.hash);
      },
      [&](ConflictChanged& body) { contents_.kept.on(body); },
      [&](LoserArrived& body) { contents_.kept.on(body); },
      [](LagChanged&) {},
      [&](VersionReplaced& body) { kept_rules_.on_version(body.versions->second); },
  };
  std::visit(handlers, event.body);
}

void Tree::on(const PathsChanged& event) {
  reader_.on(event);
  for (const WatchEvent& each : event.events) recheck_obstacles(each);
}

void Tree::on(const ScanFound& event) {
  for (const Observation& problem : event.problems) {
    if (is_out_of_service()) break;
    update_obstacles(problem);
    observer_.observe(problem);
  }
  reader_.debouncer.on_scan_found(event.reads);
}

void Tree::on(const ScansChanged& event) {
  folder_.table.on(event);
  if (!event.are_running) observer_.power_loss.on_scans_ended();
}

void Tree::on(const Observed& event) {
  const Observation& seen = event.observation;
  // The read may have been started before this folder was removed and added again.
  if (folder_.table.step_of(seen.path) != PathTable::Step::reading) return;
  // Nothing may be published while the folder is stopped or the clock is wrong. A scan finds the
  // change again afterwards.
  if (RULE(stopped_folder_ignores_reads, is_out_of_service())) return reader_.discard(seen);
  update_obstacles(seen);
  reader_.on(event);
  blocked_.update(seen.path);
}

void Tree::on(const DiskOpened& event) {
  folder_.policy.traits = event.traits;
  observer_.power_loss.on_opened();
  // The *store*, the private directory with the losing versions of conflicts, may have been
  // restored along with the folder. A snapshot can contain incomplete files, so their hashes have
  // to be verified.
  is_store_restored_ |= RULE(restored_store_is_verified, folder_.index.is_old_copy(folder_.id));
  // A restored or replaced store may also lack some losers altogether, which are then fetched
  // again.
  if (RULE(restored_store_is_checked, folder_.was_never_scanned())) contents_.kept.recheck();
}

void Tree::on(const FolderStopped& event) {
  if (std::exchange(folder_.stop_reason, event.reason) == event.reason) return;
  folder_.paused = folder_.stopped() && event.paused;
  if (folder_.stopped()) {
    folder_.scanned = false;
    return scheduler_.defer_awaited();
  }
  applier_.backlog.request_pass();
  contents_.kept.recheck();
}

void Tree::on(const ScanFinished&) {
  if (is_out_of_service()) return;
  folder_.scanned = true;
  observer_.first_scan.on_scan_finished();
  observer_.power_loss.on_scan_finished();
  applier_.backlog.request_pass();
  observer_.holds.on_scan_finished();
  scheduler_.begin_awaited();
  observer_.crash.on_scan_finished();
}

void Tree::on(const OrphanedWriteFound& event) {
  publish_displaced(folder_, contents_.kept, event.write);
}

void Tree::on(const KeptFound& event) {
  for (const Hash128& content : event.contents) contents_.kept.pin(content);
}

void Tree::on_new_source() {
  contents_.fetcher.on_link_up();
  contents_.kept.search_again();
  folder_.problems.expire_denials();
  applier_.retries.expedite_all();
}

void Tree::on_link_down(const NodeId& peer) {
  contents_.server.on_link_down(peer);
  contents_.fetcher.on_link_down(peer);
}

void Tree::set_clock_wrong(bool wrong) {
  if (std::exchange(clock_wrong_, wrong) == wrong) return;
  if (wrong) {
    scheduler_.defer_awaited();
  } else {
    folder_.scan("");
  }
}

void Tree::tick() {
  for (const std::string& path : folder_.problems.take_due_rereads()) folder_.table.mark(path);
  cluster_rules_.tick();
  reader_.tick();
  folder_.damaged.tick();
  contents_.fetcher.tick();
  contents_.kept.tick(folder_.recovering || folder_.index.after_power_loss() || is_store_restored_);
  observer_.removals.tick();
  if (observer_.holds.tick()) applier_.backlog.request_pass();
  for (Observation& seen : reader_.begin_known_deletions())
    on(Observed{folder_.id, std::move(seen)});
  applier_.tick();
  applier_.space.tick();
  scheduler_.tick();
  if (!is_out_of_service()) kept_rules_.tick();
  applier_.renames.tick();
  changes_.tick();
}

std::uint64_t Tree::next_tick_ms() const {
  if (!observer_.holds.idle()) return 0;
  return std::min({folder_.problems.next_tick_ms(), transfers_.next_tick_ms(),
                   applier_.retries.next_tick_ms(), applier_.backlog.next_tick_ms(),
                   applier_.renames.next_tick_ms(), reader_.next_tick_ms(),
                   observer_.removals.next_tick_ms(), applier_.next_tick_ms(),
                   is_out_of_service() ? kNever : kept_rules_.next_tick_ms()});
}

Status Tree::repair(const std::string& path, const DiskState& known, const Hash128& found) {
  const PathEntry entry = folder_.get(path);
  if (state_of(entry) != PathState::current || entry.disk->state != known || is_changing(path))
    return fail(Error::Code::refused, path + " has changed meanwhile");
  folder_.paths.mark_damaged(path, found);
  return {};
}

// Makes the path pending again. The file has the right bytes, so only its attributes are applied.
bool Tree::reapply_owner(const std::string& path) {
  if (state_of(folder_.peek(path)) != PathState::current || is_changing(path) || folder_.stopped())
    return false;
  folder_.paths.mark_ownerless(path);
  return true;
}

bool Tree::is_busy() const {
  return !tasks_.empty() || is_publishing() || contents_.kept.has_jobs();
}

bool Tree::idle() const {
  return !is_busy() && applier_.renames.idle() && contents_.fetcher.idle() &&
         contents_.kept.idle() && observer_.holds.idle();
}

void Tree::expedite(const std::string& path, bool skip_backoff) {
  if (skip_backoff) applier_.retries.erase(path);
  if (!applier_.retries.is_backing_off(path)) scheduler_.schedule(path);
}

void Tree::search_again() {
  for (const std::string& path : folder_.problems.expire_denials()) applier_.retries.expedite(path);
  contents_.kept.search_again();
}

bool Tree::is_with_absent_member(const std::string& path) const {
  if (!folder_.problems.is_denied(path)) return false;
  const auto live = folder_.get(path).live;
  return live && folder_.ledger.members.has_absent_writer(*live);
}

bool Tree::has_pending(const VersionVector& vector) const {
  constexpr std::size_t kMaxInspected = 256;
  const std::size_t limit = kMaxInspected + folder_.problems.stuck_count();
  const std::uint64_t pending = folder_.counts().pending;
  if (pending == 0 || pending > limit) return pending > 0;
  const auto is_covered = [&](const auto& seen) { return vector.get(seen.actor) >= seen.seq; };
  std::size_t inspected = 0;
  for (const std::string& path : folder_.index.pending(folder_.id, "", limit)) {
    if (folder_.problems.is_stuck(path)) continue;
    const auto& live = folder_.peek(path).live;
    if (++inspected > kMaxInspected ||
        (live &&
         (is_covered(live->dot) || std::ranges::any_of(live->context.entries(), is_covered))))
      return true;
  }
  return false;
}

bool Tree::has_current_rules() const {
  if (folder_.policy.awaits_scan || !observer_.holds.idle()) return false;
  const std::string path(kIgnoreFile);
  if (folder_.peek(path).pending() && !folder_.problems.is_stuck(path)) return false;
  return cluster_rules_.is_in_effect();
}

std::uint64_t Tree::measure_delay_ms() {
  folder_.problems.prune_stuck();
  if (folder_.counts().pending == 0) return 0;
  std::uint64_t oldest = std::min({folder_.now_ms(), applier_.retries.oldest_ms(),
                                   applier_.backlog.since_ms(), transfers_.since_ms()});
  for (const auto& [path, task] : tasks_) {
    if (!folder_.problems.is_stuck(path)) oldest = std::min(oldest, task.since_ms);
  }
  return folder_.now_ms() - oldest;
}

void Tree::add_held_resources(HeldResources& held) const {
  held.budget.tasks += tasks_.size();
  held.budget.payload_bytes += scheduler_.parked_bytes();
  for (const auto& [path, task] : tasks_) {
    held.budget.payload_bytes += task.payload_bytes.amount();
    held.budget.writing_bytes += task.writing_bytes.amount();
    held.intents.applies += task.intent.has_value();
  }
  const IntentLog::Slots interrupted = observer_.crash.held_slots();
  held.intents.applies += interrupted.applies;
  held.intents.renames += interrupted.renames + applier_.renames.held_slots();
}

void Tree::check_invariants(InvariantReport& report) const {
  folder_.table.check_invariants(report);
  folder_.problems.check_invariants(report);
  contents_.check_invariants(report, tasks_);
  transfers_.check_invariants(report, tasks_);
  applier_.check_invariants(report);
  applier_.retries.check_invariants(report, transfers_.since_ms() != kNever);
  applier_.renames.check_invariants(report);
  changes_.check_invariants(report);
}

}  // namespace syncline::core
