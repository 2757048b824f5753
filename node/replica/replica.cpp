#include "node/replica/replica.h"

#include "node/replica/dispatcher.h"
#include "node/replica/tree/restore.h"
#include "protocol/rule.h"

namespace syncline {

static std::unexpected<Error> no_such_folder() {
  return fail(Error::Code::not_found, "this server does not have the folder");
}
static std::unexpected<Error> no_such_conflict() {
  return fail(Error::Code::not_found, "no such open conflict");
}

Replica::Replica(Index& index, ReplicaOptions options)
    : core_(std::make_unique<Dispatcher>(index, std::move(options))) {}
Replica::~Replica() = default;

Replica::Dispatcher& Replica::at(Now now) {
  core_->env.now = now;
  return *core_;
}

ClockReading Replica::read_clock(Now now) { return {at(now).ledger.clock.now(), now.wall_ms}; }

std::vector<Effect> Replica::step(const Event& event, Now now, bool more) {
  core_->step(event, now, more);
  return core_->env.take_effects();
}
void Replica::committed(std::uint64_t batch) { core_->shared.durability.on_commit(batch); }
std::uint64_t Replica::next_tick_ms() const { return core_->next_tick_ms(); }

// There is no back-pressure while a fetch on miss is running. The file that the user waits for
// arrives on the same channel of the connection as all other contents, and would be blocked with
// them.
bool Replica::is_full() const {
  return core_->shared.budget.writing_bytes > core::Budget::kMaxWritingBytes && core_->finds.idle();
}

void Replica::read_path(FolderId folder, const std::string& path, std::function<void(bool)> done,
                        Now now) {
  core::Tree* tree = at(now).tree(folder);
  if (!tree) return;
  core::PathTable& table = tree->folder().table;
  if (!done) return table.mark(path);
  if (!tree->folder().is_syncing()) {  // the read may have to wait for longer than its caller can
    table.mark({.request = {.path = path, .force = true}, .cause = core::ReadCause::visitor});
    return done(false);
  }
  const auto answer = [done = std::move(done)](const Observation& seen) {
    done(seen.state != Observation::State::busy && seen.state != Observation::State::failed);
  };
  table.mark({.request = {.path = path, .force = true},
              .cause = core::ReadCause::visitor,
              .callbacks = {answer}});
}

const core::PathTable* Replica::path_table(FolderId folder) const {
  const core::Tree* tree = core_->tree(folder);
  return tree ? &tree->folder().table : nullptr;
}

std::vector<LongWait> Replica::long_waits(FolderId folder, std::uint64_t now_ms,
                                          std::uint64_t age_ms) const {
  const core::Tree* tree = core_->tree(folder);
  if (!tree || !tree->folder().is_syncing() || now_ms < age_ms) return {};
  return tree->folder().table.long_waits(now_ms - age_ms);
}

std::string Replica::growing_file(FolderId folder) const {
  const core::Tree* tree = core_->tree(folder);
  return tree ? tree->growing_file() : "";
}

void Replica::add_folder(FolderId folder, const FolderSettings& settings, Now now) {
  at(now).add_folder(folder, settings);
}
void Replica::set_history(FolderId folder, const HistoryPolicy& policy, Now now) {
  core::FolderHistory* history = at(now).histories.find(folder);
  if (!history) return;
  if (std::exchange(history->store.policy, policy) != policy) history->guard.load();
}
void Replica::set_disposable(FolderId folder, bool disposable, Now now) {
  std::set<FolderId>& folders = at(now).env.disposable;
  if (!disposable) {
    folders.erase(folder);
  } else if (folder != kClusterFolder && folders.insert(folder).second) {
    core_->ledger.conflicts.resolve_expendable(folder);
    for (const auto& [node, peer] : core_->gossip.peers) core_->gossip.roll_calls.start(peer);
  }
}
void Replica::set_caches(FolderId folder, const CacheRules& rules, Now now) {
  if (folder == kClusterFolder || rules == caches(folder)) return;
  at(now).env.caches[folder] = rules;
  if (core::FolderHistory* history = core_->histories.find(folder)) history->guard.load();
  core_->ledger.conflicts.resolve_expendable(folder);
}
const CacheRules& Replica::caches(FolderId folder) const { return core_->env.caches_of(folder); }
bool Replica::is_disposable(FolderId folder) const {
  return core_->env.disposable.contains(folder);
}
std::string Replica::shown(FolderId folder, const std::string& path) const {
  return core_->env.shown(folder, path);
}
void Replica::remove_folder(FolderId folder, Now now) { at(now).remove_folder(folder); }
bool Replica::is_busy(FolderId folder) const { return core_->is_busy(folder); }

std::string Replica::forget_disk(FolderId folder, const std::string& after,
                                 const CopyLookup& is_in_copy) {
  const Index& index = core_->env.index;
  core_->env.save(core::FolderScope::scanned_key(folder), "");
  const auto page = index.below(folder, "", after, core::kPageEntries);
  for (const auto& [path, entry] : page) {
    // No scan would verify an ignored path.
    if (RULE(copied_path_keeps_its_version, is_in_copy && core::shows_version(entry) &&
                                                entry.held != Held::ignored &&
                                                is_in_copy(path, entry.disk->state.content))) {
      core_->ledger.forget_fingerprint(folder, path);
    } else if (entry.disk || entry.held != Held::no) {
      core_->ledger.forget_disk(folder, path);
    }
  }
  return page.empty() ? std::string() : page.back().first;
}

bool Replica::has_had_folder(FolderId folder) const {
  return core_->env.index.meta(core::FolderScope::scanned_key(folder)).has_value();
}

bool Replica::awaits_scan(FolderId folder) const {
  const core::Tree* tree = core_->tree(folder);
  return tree && tree->folder().has_unfinished_index();
}

void Replica::disown(FolderId folder, const std::string& path, const DiskState& found) {
  core_->ledger.forget_disk(folder, path);
  core::Tree* tree = core_->tree(folder);
  if (tree && found.present()) tree->folder().paths.show_placeholder(path, found);
}

void Replica::put_value(const std::string& path, const std::optional<Bytes>& value, Now now) {
  at(now).ledger.put_value(path, value);
}

std::map<std::string, Bytes> Replica::values(const std::string& prefix) const {
  std::map<std::string, Bytes> values;
  for (const std::string& path : core_->ledger.value_paths.below(prefix))
    values[path] = core_->ledger.value(path);
  return values;
}

void Replica::set_members(std::vector<NodeId> members, std::vector<NodeId> absent,
                          std::vector<NodeId> ephemeral, std::vector<NodeId> archives) {
  core_->ledger.members.set_verified(std::move(members), std::move(absent), std::move(ephemeral),
                                     std::move(archives));
}

void Replica::set_exclusion(std::string why) { core_->health.set_exclusion(std::move(why)); }

std::vector<std::string> Replica::awaited_from(const NodeId& writer, std::size_t limit) const {
  constexpr std::size_t kMaxInspected = 10'000;
  std::vector<std::string> paths;
  for (const auto& [id, tree] : core_->trees) {
    for (std::string& path : core_->env.index.pending(id, "", kMaxInspected)) {
      const auto live = tree.folder().get(path).live;
      if (paths.size() < limit && live && needs_bytes(live->content) &&
          node_of(origin_of(*live).dot.actor) == writer)
        paths.push_back(core_->env.shown(id, path));
    }
  }
  return paths;
}

std::uint64_t Replica::deletions_forgotten_before_ms(Now now) const {
  return core_->ledger.gc_watermark.forgotten_before_ms(now.wall_ms);
}

void Replica::publish_old_files(FolderId folder) {
  if (core::Tree* tree = core_->tree(folder)) tree->old_files().publish();
}

void Replica::refused_by(const NodeId& member, std::string why, bool mutual) {
  core_->gossip.on_refusal(member, std::move(why), mutual);
}

Status Replica::drop_conflict(FolderId folder, const std::string& path, const Dot& loser, Now now) {
  return at(now).ledger.conflicts.resolve(folder, path, loser) ? Status() : no_such_conflict();
}

Status Replica::restore_conflict(FolderId folder, const std::string& path, const Dot& loser,
                                 const std::string& as, Now now, bool dry_run) {
  const auto conflict = at(now).ledger.conflicts.find_open(folder, path, loser);
  if (!conflict) return no_such_conflict();
  return core::restore_conflict(core_->env.index, core_->ledger, core_->tree(folder), *conflict,
                                as.empty() ? path : as, dry_run);
}

void Replica::refetch_kept(FolderId folder, const Hash128& content) {
  if (core::Tree* tree = core_->tree(folder)) tree->contents().kept.recheck(content);
}

Result<std::uint64_t> Replica::start_history(HistoryOrder order, Now now) {
  return at(now).histories.start(std::move(order));
}
const HistoryView* Replica::history_state(std::uint64_t id) const {
  return core_->histories.view(id);
}
void Replica::take_history_lines(std::uint64_t id) {
  if (HistoryView* view = core_->histories.view(id)) {
    view->changes.clear();
    view->failures.clear();
    view->spared_paths.clear();
  }
}

Result<Hlc> Replica::purge_history(FolderId folder, const std::string& path, Now now,
                                   std::optional<Hlc> written_before, std::optional<Hlc> planned) {
  core::FolderHistory* history = at(now).histories.find(folder);
  if (const core::ClockGuard& clock = core_->gossip.clock; clock.is_disputed())
    return fail(Error::Code::refused, clock.disagreement());
  return history ? history->purges.order(path, written_before, planned) : no_such_folder();
}

Hlc Replica::timestamp(Now now) { return at(now).ledger.clock.tick(); }

Remainder Replica::purge_remainder(const PurgeQuery& purge) const {
  const core::FolderHistory* history = core_->histories.find(purge.folder);
  return history ? history->purges.remainder(purge.path, purge.ordered)
                 : Remainder{Remainder::What::stopped};
}

Status Replica::approve(FolderId folder, const NodeId& writer, Now now) {
  core::FolderHistory* history = at(now).histories.find(folder);
  if (!history) return no_such_folder();
  if (!core_->histories.idle())
    return fail(Error::Code::busy, "this server is still restoring files; try again later");
  history->book.decide(writer, true);
  return {};
}

HistorySummary Replica::history_summary(FolderId folder) const {
  const core::FolderHistory* history = core_->histories.find(folder);
  return history ? history->summary() : HistorySummary{};
}

core::Requests& Replica::requests(Now now) { return at(now).gossip.requests; }

PathView Replica::explain(FolderId folder, const std::string& path, Kind on_disk, Now now) {
  core::Tree* tree = at(now).tree(folder);
  if (!tree) return {PathReason::no_folder};
  const core::Gossip& gossip = core_->gossip;
  if (const auto wrong = gossip.clock.problem(); !wrong.empty())
    return {PathReason::wrong_clock, std::string(wrong)};
  PathView view = tree->explain(path, on_disk);
  if (is_settled(view.reason) && gossip.clock.refuses_any()) {
    view.detail = gossip.clock.disagreement();
    if (view.detail.empty()) view.detail = gossip.problems.text("");
  }
  return view;
}

std::vector<std::string> Replica::unread_paths(FolderId folder) const {
  const core::Tree* tree = core_->tree(folder);
  if (!tree) return {};
  const std::set<std::string>& paths = tree->folder().problems.unread();
  return {paths.begin(), paths.end()};
}

std::vector<HeldView> Replica::held(FolderId folder, std::size_t limit) const {
  std::vector<HeldView> views;
  for (const std::string& path : core_->env.index.held(folder, "", limit))
    views.push_back({shown(folder, path), core_->ledger.get(folder, path).held});
  return views;
}

Status Replica::revert(FolderId folder, const std::string& path, Now now) {
  core::Tree* tree = at(now).tree(folder);
  return tree ? tree->revert(path) : no_such_folder();
}

void Replica::note_verified(FolderId folder, const std::string& path, const DiskState& known,
                            bool is_intact, Now now) {
  core::Tree* tree = at(now).tree(folder);
  if (!tree) return;
  if (is_intact) return tree->folder().damaged.remove(known);
  tree->folder().damaged.add(path, known);
}

Status Replica::repair(FolderId folder, const std::string& path, const DiskState& known,
                       const Hash128& found, Now now) {
  core::Tree* tree = at(now).tree(folder);
  return tree ? tree->repair(path, known, found) : no_such_folder();
}

void Replica::start_comparison(Now now) { at(now).comparisons.start(); }
ComparisonResult Replica::comparison_result(const NodeId& member) const {
  return core_->comparisons.comparison_result(member);
}

bool Replica::reapply_owner(FolderId folder, const std::string& path, Now now) {
  core::Tree* tree = core::find_tree(at(now).trees, folder);
  return tree && tree->reapply_owner(path);
}

Result<std::uint64_t> Replica::start_wait(FolderId folder, const std::string& path,
                                          const WaitGoal& goal, Now now) {
  return at(now).waits.start({folder, path}, goal);
}
WaitView Replica::wait_state(std::uint64_t wait) const { return core_->waits.view(wait); }
void Replica::end_wait(std::uint64_t wait) { core_->waits.end(wait); }

Result<std::uint64_t> Replica::start_find(FolderId folder, const std::string& path,
                                          std::vector<NodeId> joined, Now now) {
  return at(now).finds.start({folder, path}, std::move(joined));
}
FindView Replica::find_state(std::uint64_t find) const { return core_->finds.view(find); }
void Replica::end_find(std::uint64_t find) { core_->finds.end(find); }

std::uint64_t Replica::start_barrier(const Visit& visit, Now now) {
  return at(now).barriers.start(visit);
}
bool Replica::pass_without_barrier(const Visit& visit, Now now) {
  return at(now).barriers.pass_staying_client(visit);
}
Status Replica::drain(Now now, bool for_good) { return at(now).drain.start(for_good); }
void Replica::resume(Now now) { at(now).drain.resume(); }
void Replica::want_copies(Now now, bool wanted) { at(now).drain.want_copies(wanted); }
DrainView Replica::drain_view() const {
  DrainView view = core_->drain.view();
  view.keeps_history = view.for_good && !core_->histories.has_handed_over();
  return view;
}

void Replica::prepare_stop(Now now, bool has_balancer) {
  at(now).health.prepare_stop();
  core_->histories.prepare_stop();
  core_->own_visitors.prepare_stop(has_balancer);
}
void Replica::repeat_hand_over(Now now) { at(now).own_visitors.flush(); }
std::vector<NodeId> Replica::awaited_for_stop() const { return core_->own_visitors.awaited(); }

void Replica::bootstrap(Now now) {
  if (!at(now).gossip.peers.has_source())
    core_->health.become_fully_synced("`syncline bootstrap` was run");
}
void Replica::hold_bootstrap(bool held) { core_->health.hold_bootstrap(held); }
const NodeRole& Replica::role() const { return core_->gossip.announcer.role; }

const Readiness& Replica::readiness() const { return core_->health.readiness(); }

Readiness Replica::readiness_of(FolderId folder) const {
  return core_->health.readiness_of(folder);
}
std::vector<PeerView> Replica::peers() const { return core_->gossip.views(); }
std::optional<std::uint64_t> Replica::behind_of_absent(const NodeId& node) const {
  return core_->gossip.behind_of_absent(node);
}
const VersionVector* Replica::held_by(const NodeId& node) const {
  return core_->gossip.held_by(node);
}
NodeId Replica::node_of(const ActorId& actor) const { return core_->ledger.members.node_of(actor); }
std::string Replica::name_of(const NodeId& node) const {
  return core_->ledger.members.name_of(node);
}
NodeId Replica::writer_of(const Record& record) const {
  return core_->ledger.guard.is_authentic(record) ? node_of(record.dot.actor) : NodeId{};
}

std::vector<TransferView> Replica::transfers() const {
  std::vector<TransferView> views;
  for (const auto& [id, tree] : core_->trees) tree.contents().fetcher.append_to(views);
  return views;
}

static void append_stalls(const core::FolderScope& folder, std::vector<ProblemView>& views) {
  constexpr std::uint64_t kStalledMs = 60'000;
  const Now now = folder.env.now;
  if (now.mono_ms < kStalledMs || !folder.is_syncing()) return;
  for (LongWait& stall : folder.table.stalls(now.mono_ms - kStalledMs)) {
    views.push_back({folder.id, std::move(stall.path),
                     "reading or writing this path has been stalled for over a minute, so changes "
                     "are not replicated; check dmesg and any virus scanner, then restart Syncline",
                     (now.wall_ms - (now.mono_ms - stall.since_ms)) / 1000 * 1000,
                     ProblemKind::stalled});
  }
}

std::vector<ProblemView> Replica::problems() const {
  std::vector<ProblemView> views;
  const std::uint64_t now_ms = core_->env.now.wall_ms;
  if (const std::string& clocks = core_->gossip.clock.disagreement(); !clocks.empty())
    views.push_back({kClusterFolder, "", clocks, now_ms, ProblemKind::wrong_clock});
  if (std::string warning = core_->gossip.actor_limit_warning(); !warning.empty())
    views.push_back({kClusterFolder, "", std::move(warning), now_ms, ProblemKind::start_limit});
  core_->gossip.problems.append_to(views);
  core_->backlogs.append_to(views);
  core_->gossip.receiver.early.append_to(views);
  for (const auto& [id, tree] : core_->trees) {
    if (const auto& rules = tree.folder().policy.rules) {
      for (const IgnoreProblem& problem : rules->problems())
        views.push_back(
            {id, std::string(kIgnoreFile), problem.text, now_ms, ProblemKind::ignore_rules});
      for (const IgnoreProblem& warning : rules->warnings())
        views.push_back(
            {id, std::string(kIgnoreFile), warning.text, now_ms,
             warning.exceptions.empty() ? ProblemKind::useless_rule : ProblemKind::ignore_rules});
    }
    tree.cluster_rules().append_to(views);
    append_stalls(tree.folder(), views);
    tree.folder().damaged.append_to(views);
    tree.blocked().append_to(views);
    tree.old_files().append_to(views);
    tree.folder().problems.append_to(views);
  }
  return views;
}

std::string Replica::folder_stopped(FolderId folder) const {
  const core::Tree* tree = core_->tree(folder);
  if (tree && tree->folder().stopped()) return tree->folder().stop_reason;
  return std::string(core_->gossip.clock.problem());
}

bool Replica::idle() const {
  return !core_->env.has_internal_events() && core_->gossip.receiver.idle() &&
         core_->gossip.receiver.forks.idle() && core_->histories.idle() &&
         !any_tree(core_->trees, [](const core::Tree& tree) { return !tree.idle(); });
}

void Replica::check_invariants(InvariantReport& report) const { core_->check_invariants(report); }

}  // namespace syncline
