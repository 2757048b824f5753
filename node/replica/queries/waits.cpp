#include "node/replica/queries/waits.h"

namespace syncline::core {

// When enough members have confirmed the version, the wait gives the remaining peers until this
// long after its start to report a newer one.
constexpr std::chrono::milliseconds kOptionalPeerTimeout{250};
constexpr std::chrono::milliseconds kCatchUpCheck{50};

static bool stays(const Peer& peer) { return peer.greeted && !peer.role.leaving; }

// True if this node and its disk may disappear soon, so that a peer that stays must have the file.
bool Waits::needs_second_copy() const {
  return env_.options.ephemeral || gossip_.announcer.role.leaving;
}

std::string Waits::find_refusal(const FolderScope& folder, const std::string& path,
                                const WaitGoal& goal) const {
  if (folder.stopped()) return "the folder is stopped: " + folder.stop_reason;
  if (!members_.departure().empty()) return members_.departure();
  if (!gossip_.clock.problem().empty()) return std::string(gossip_.clock.problem());
  if (std::string why = gossip_.exclusion(); !why.empty()) return why;
  if (goal.versions_only) return {};
  if (needs_second_copy() && !gossip_.peers.any(stays))
    return "this server is ephemeral or leaving, and cannot reach a server that stays";
  if (path.empty()) return {};
  if (folder.policy.ignores_requested(path, folder.peek(path)))
    return path + ": is ignored by " + std::string(kIgnoreFile);
  if (const std::string closed = folder.problems.private_directory_at(path); !closed.empty())
    return closed + ": " + kPrivateDirectory;
  if (folder.peek(path).held == Held::unpublished)
    return path + ": was changed on this server, but this folder is receive-only";
  return {};
}

std::string Waits::old_file_refusal(const FolderScope& folder, const std::string& path) {
  return folder.env.shown(folder.id, path) + ": " + kOldFile + "; see: syncline status";
}

Status Waits::check_start(const PathKey& key, const WaitGoal& goal) const {
  const Tree* tree = find_tree(trees_, key.folder);
  if (key.path.empty() && goal.catches_up && !goal.whole_folder) {
    if (tree && tree->folder().stopped())
      return fail(Error::Code::refused, "the folder is stopped: " + tree->folder().stop_reason);
    const bool syncs = any_tree(trees_, [](const Tree& each) { return !each.folder().stopped(); });
    if (syncs && health_.readiness().state != Readiness::State::stopped) return {};
    return fail(Error::Code::refused, "this server does not sync: " + health_.readiness().reason);
  }
  if (std::string why = tree ? find_refusal(tree->folder(), key.path, goal) : ""; !why.empty())
    return fail(Error::Code::refused, std::move(why));
  const bool may_be_missing = goal.catches_up || goal.whole_folder;
  if (!tree || (!may_be_missing && !shows_version(tree->folder().peek(key.path))))
    return fail(Error::Code::not_found, key.path + ": this server has no such path");
  return {};
}

Result<std::uint64_t> Waits::start(const PathKey& key, const WaitGoal& goal) {
  if (const Status allowed = check_start(key, goal); !allowed)
    return std::unexpected(allowed.error());
  if (waits_.size() >= kMaxProbes) return fail(Error::Code::full, "too many waits at once");
  const std::uint64_t id = ++last_id_;
  Wait& wait = waits_[id];
  wait = {id, Probe{0, key.folder, key.path, {}, {}, goal.durable, goal.passive}, goal};
  advance(wait);
  return id;
}

// A new server can confirm nothing until it is fully synced.
bool Waits::is_filling(const NodeId& member) const {
  const Peer* peer = gossip_.peers.greeted(member);
  return peer && !peer->role.fully_synced && gossip_.announcer.role.fully_synced;
}

// Returns false while a strict wait lets a new server fill first.
bool Waits::begin(Wait& wait) {
  if (wait.goal.is_strict &&
      std::ranges::any_of(everybody(wait), std::bind_front(&Waits::is_filling, this)))
    return false;
  wait.has_begun = true;
  wait.started_ms = env_.now.mono_ms;
  if (wait.goal.catches_up)
    wait.catch_up = std::make_unique<CatchUp>(env_, gossip_, trees_,
                                              PathKey{wait.probe.folder, wait.probe.path},
                                              wait.goal.versions_only);
  return true;
}

// True if the disk lacks versions that a wait without a path does not wait for, so that one bad
// file does not stop all of a site's jobs.
static bool lacks_skipped_files(const Tree& tree) {
  const FolderScope& folder = tree.folder();
  std::vector<ProblemView> blocked;
  tree.blocked().append_to(blocked);
  const IndexCounts counts = folder.counts();
  return folder.paused || counts.unapplied > 0 || !blocked.empty() ||
         (counts.pending > 0 && folder.problems.stuck_count() > 0);
}

// Returns why a wait without a path fails, or "". An exhausted quota is not one bad file: like a
// full disk, it keeps all of a site's new files away, and their jobs must be tried again later.
static std::string quota_refusal(const FolderScope& folder) {
  for (const std::string& path : folder.problems.over_quota()) {
    if (folder.peek(path).pending())
      return folder.env.shown(folder.id, path) +
             ": its owner is at the disk quota on this server; see: syncline status";
  }
  return "";
}

// Advances a wait for whole folders, which only brings this node up to date. In such a wait, `have`
// lists the members whose files have reached this disk.
void Waits::advance_without_path(Wait& wait) {
  using State = Readiness::State;
  const State state = health_.readiness().state;
  const bool is_in_service = gossip_.announcer.role.fully_synced && state != State::starting &&
                             state != State::cut_off && state != State::stopped;
  wait.done = is_in_service && wait.catch_up->advance();
  wait.have.clear();
  wait.absent.clear();
  for (const NodeId& member : everybody(wait)) {
    const bool is_self = member == env_.options.self;
    if (is_self ? wait.done : wait.catch_up->has_complete_reply(member))
      wait.have.insert(member);
    else if (!is_self)
      wait.absent.insert(member);
  }
  if (!wait.done) return;
  for (const auto& [id, tree] : trees_) {
    if ((wait.probe.folder != 0 && wait.probe.folder != id) || !lacks_skipped_files(tree)) continue;
    wait.have.erase(env_.options.self);
    wait.absent.insert(env_.options.self);
    if (wait.refusal.empty() && !tree.folder().paused) wait.refusal = quota_refusal(tree.folder());
  }
  wait.done = wait.refusal.empty();
  wait.catch_up.reset();
  finish(wait);
}

static bool is_for_subtree(const Tree& tree, const std::string& path, const WaitGoal& goal) {
  return path.empty() || goal.versions_only ||
         disk_kind(tree.folder().peek(path)) == Kind::directory;
}

// While this node catches up, the members are already asked for the version that is on this disk,
// which saves time if the file was written here. If catching up brings another version, the wait
// starts again with that one. A wait for a subtree always starts again, so that the members also
// confirm the files that have just arrived here.
void Waits::advance_catch_up(Wait& wait, const Tree& tree) {
  const bool is_on_disk = wait.catch_up->advance();
  const bool has_logs = is_on_disk || wait.catch_up->awaits(env_.options.self);
  if (wait.goal.versions_only ? !has_logs : !is_on_disk) return;
  const std::unique_ptr<CatchUp> catch_up = std::move(wait.catch_up);
  const PathEntry& entry = tree.folder().peek(wait.probe.path);
  if (!wait.subtree && shows_version(entry) && entry.disk->dot == wait.probe.dot) return;
  wait = {.id = wait.id, .probe = wait.probe, .goal = wait.goal, .has_begun = true};
  wait.probe.dot = {};
  if (!is_for_subtree(tree, wait.probe.path, wait.goal)) return;
  std::set<NodeId>& heard = wait.subtree.emplace(Subtree{}).heard.emplace();
  for (const auto& [node, peer] : gossip_.peers) {
    if (peer.role.archive || catch_up->has_complete_reply(node)) heard.insert(node);
  }
}

void Waits::advance(Wait& wait) {
  if (wait.over || (!wait.has_begun && !begin(wait))) return;
  Probe& probe = wait.probe;
  if (probe.path.empty() && !wait.goal.whole_folder) return advance_without_path(wait);
  Tree* tree = find_tree(trees_, probe.folder);
  if (!tree) return finish(wait);
  if (wait.catch_up) advance_catch_up(wait, *tree);
  if (!wait.subtree && probe.dot.seq == 0 && is_for_subtree(*tree, probe.path, wait.goal))
    wait.subtree.emplace(Subtree{});
  if (wait.subtree) return advance_subtree(wait, *tree);
  if (probe.dot.seq == 0) {
    if (tree->is_changing(probe.path)) return;
    const PathEntry entry = tree->folder().get(probe.path);
    if (!shows_version(entry)) {
      if (wait.catch_up) return;
      wait.is_missing = !tree->old_files().keeps(probe.path);
      if (!wait.is_missing) wait.refusal = old_file_refusal(tree->folder(), probe.path);
      return finish(wait);
    }
    probe.dot = entry.disk->dot;
    probe.hlc = origin_of(*entry.disk).hlc;
    if (probe.durable) wait.own_sync = durability_.request();
    for (const auto& [node, peer] : gossip_.peers) {
      if (peer.greeted) ask(wait, node);
    }
  }
  count_own_copy(wait);
  count(wait);
}

void Waits::count_own_copy(Wait& wait) {
  const Probe& probe = wait.probe;
  const NodeId& self = env_.options.self;
  if (probe.durable && !can_become_durable(trees_, probe.folder)) wait.never.insert(self);
  if (!wait.never.contains(self) && (!probe.durable || durability_.is_durable(wait.own_sync)))
    wait.have.insert(self);
}

// Ends the wait if it has succeeded, or cannot succeed any more.
void Waits::count(Wait& wait) {
  const bool for_all = wait.goal.who == WaitGoal::Who::all;
  const Peers& peers = gossip_.peers;
  const std::set<NodeId> members = everybody(wait);
  // Many new files can take a peer out of service until it has them, and then are the very files
  // that a wait for their directory is about.
  const auto is_in_service = [&](const NodeId& member) {
    const Peer* peer = peers.greeted(member);
    const bool is_catching_up = peer && !(peer->role.halted && peer->role.fully_synced);
    return peers.may_have_readers(member, wait.probe.folder) ||
           (wait.goal.is_strict && is_catching_up) ||
           (wait.subtree && peer && peer->role.is_source() && !peer->role.archive);
  };
  wait.absent.clear();
  for (const NodeId& member : members) {
    const bool counts = member == env_.options.self ||
                        (for_all ? is_in_service(member) : peers.greeted(member) != nullptr);
    if (!wait.have.contains(member) && (!counts || wait.never.contains(member)))
      wait.absent.insert(member);
  }
  std::size_t goal =
      wait.goal.who == WaitGoal::Who::count ? wait.goal.count : members.size() / 2 + 1;
  if (for_all || wait.goal.who == WaitGoal::Who::connected)
    goal = std::max<std::size_t>(members.size() - wait.absent.size(), 1);
  // A wait for all members also needs a quorum (at least half of the permanent web servers). In a
  // partition the users are sent to the majority, so confirmations from a minority do not mean that
  // users can see the file.
  const auto are_enough = [&](const auto& counts) {
    // A member without the folder cannot confirm, but still shows on which side the users are.
    const auto is_on_our_side = [&](const NodeId& member) {
      return members.contains(member) ? counts(member) : peers.greeted(member) != nullptr;
    };
    return static_cast<std::size_t>(std::ranges::count_if(members, counts)) >= goal &&
           !(for_all && members_.lacks_quorum(is_on_our_side));
  };
  const auto has_it = [&](const NodeId& member) { return wait.have.contains(member); };
  // A peer that is catching up is not waited for, unless the quorum needs it.
  const auto may_get_it = [&](const NodeId& member) {
    return !wait.absent.contains(member) || (peers.greeted(member) && !wait.never.contains(member));
  };
  // A wait for all members fails if some disk cannot store the path. Unlike an ignore rule, that is
  // not the administrator's choice, and users of that member will miss the file.
  const bool is_missed = for_all && !wait.unsupported.empty();
  const auto keeps_it = [&](const Peer& p) { return stays(p) && wait.have.contains(p.node); };
  const auto may_keep_it = [&](const Peer& p) { return stays(p) && !wait.never.contains(p.node); };
  const bool needs_peer = needs_second_copy() || wait.goal.needs_other_copy;
  const bool is_reached = are_enough(has_it) && (!needs_peer || peers.any(keeps_it));
  if (is_reached && wait.catch_up) {
    if (env_.now.mono_ms >= wait.started_ms + to_ms(kOptionalPeerTimeout))
      wait.catch_up->skip_silent_peers(wait.have);
    return;
  }
  wait.done = is_reached && !is_missed;
  if (is_reached || !are_enough(may_get_it) || (needs_peer && !peers.any(may_keep_it)))
    finish(wait);
}

void Waits::finish(Wait& wait) {
  wait.over = true;
  env_.emit(WaitOver{wait.id});
}

std::set<NodeId> Waits::everybody(const Wait& wait) const {
  std::set<NodeId> all(members_.ids().begin(), members_.ids().end());
  for (const NodeId& member : wait.goal.declined) all.erase(member);
  all.insert(env_.options.self);
  return all;
}

// A peer with too many open probes drops new ones without an answer, so a probe that times out is
// sent again.
void Waits::ask(Wait& wait, const NodeId& peer) {
  if (wait.subtree) return ask_to_settle(wait, peer);
  wait.requests[peer] = gossip_.requests.ask(
      peer, wait.probe, kProbeLifetimeMs / 3,
      [this, &wait, peer](const auto& answer) { on_answer(wait, peer, answer); });
}

void Waits::on_answer(Wait& wait, const NodeId& peer, const Result<ProbeAnswer>& answer) {
  if (!answer) {
    if (!wait.over && gossip_.peers.greeted(peer)) ask(wait, peer);
    return;
  }
  std::set<NodeId>& group = answer->never ? wait.never : wait.have;
  group.insert(peer);
  if (answer->unsupported) wait.unsupported.insert(peer);
  advance(wait);
}

void Waits::ask_again(const NodeId& peer) {
  for (auto& [id, wait] : waits_) {
    if (wait.over || !wait.has_begun_asking() || wait.have.contains(peer)) continue;
    wait.never.erase(peer);
    wait.unsupported.erase(peer);
    if (!wait.requests[peer].is_open()) ask(wait, peer);
  }
}

void Waits::tick() {
  for (auto& [id, wait] : waits_) advance(wait);
}

std::uint64_t Waits::next_tick_ms() const {
  if (waits_.empty()) return kNever;
  const bool catches_up = std::ranges::any_of(waits_, [](const auto& each) {
    const Wait& wait = each.second;
    return !wait.over && (wait.catch_up || (wait.subtree && !wait.subtree->has_checked));
  });
  return std::min(gossip_.peers.next_readers_change_ms(),
                  catches_up ? env_.ticked_ms + to_ms(kCatchUpCheck) : kNever);
}

WaitView Waits::view(std::uint64_t id) const {
  const auto it = waits_.find(id);
  if (it == waits_.end()) return {};
  const Wait& wait = it->second;
  WaitView view{wait.over, wait.done, {},
                {},        {},        {wait.unsupported.begin(), wait.unsupported.end()}};
  view.is_missing = wait.is_missing;
  view.is_subtree = wait.subtree.has_value();
  view.is_checked_here = wait.subtree && wait.subtree->has_checked;
  view.differs_here = wait.never.contains(env_.options.self);
  view.refusal = wait.refusal;
  for (const NodeId& member : everybody(wait)) {
    if (wait.probe.path.empty() && !wait.subtree && members_.is_archive(member)) continue;
    if (!wait.has_begun && !is_filling(member)) continue;
    const bool is_awaited = !wait.over && wait.catch_up && wait.catch_up->awaits(member);
    if (!is_awaited && wait.have.contains(member))
      view.have.push_back(member);
    else if (!is_awaited && wait.absent.contains(member))
      view.absent.push_back(member);
    else
      view.lacking.push_back(member);
  }
  return view;
}

}  // namespace syncline::core
