#include "node/replica/health/health.h"

#include <fmt/format.h>

#include "node/replica/base/first_sync.h"
#include "protocol/text/plural.h"

namespace syncline::core {

constexpr std::string_view kMetFullySyncedKey = "met complete";
// How long a node with the setting `bootstrap` looks for a fully synced member before it assumes
// that it is the first server.
constexpr std::uint64_t kBootstrapMs = 10'000;
// How long this node waits for all members to connect before it becomes ready without them. A
// disconnected member leaves this node out of `syncline wait`, so it may have confirmed files that
// are not here.
constexpr std::uint64_t kSearchMs = 3'000;

using State = Readiness::State;

Health::Health(Env& env, const MemberIds& members, Gossip& gossip, Trees& trees)
    : env_(env),
      members_(members),
      gossip_(gossip),
      trees_(trees),
      lag_(env, gossip, trees),
      has_caught_up_once_(!env.load(kWasReadyKey).empty()),
      has_met_fully_synced_(!env.load(kMetFullySyncedKey).empty()) {
  gossip.announcer.role.fully_synced = has_caught_up_once_ || env.options.founder;
}

void Health::become_fully_synced(std::string_view how) {
  if (std::exchange(has_caught_up_once_, true)) return;
  env_.save(kWasReadyKey, "1");
  if (!std::exchange(gossip_.announcer.role.fully_synced, true))
    env_.info(fmt::format("this server is fully synced now: {}", how));
}

// With the setting `bootstrap`, declares this node fully synced if it seems to be the cluster's
// first server. A node that has ever met a fully synced member is not the first, even if that
// member dies.
void Health::bootstrap_if_first() {
  if (gossip_.announcer.role.fully_synced || has_met_fully_synced_) return;
  has_met_fully_synced_ =
      gossip_.peers.any([](const Peer& peer) { return peer.role.fully_synced; });
  if (has_met_fully_synced_) return env_.save(kMetFullySyncedKey, "1");
  if (env_.options.bootstraps && !is_bootstrap_held_ && exclusion_.empty() &&
      env_.now.mono_ms >= env_.started_ms + kBootstrapMs)
    become_fully_synced("`bootstrap` is set, and it has found no fully synced server");
}

void Health::on_source(Peer& peer) {
  if (gossip_.announcer.role.fully_synced) return;
  peer.catch_up_goal = peer.vector;
  lag_.measure_soon();
}

void Health::tick(DrainView::Phase drain) {
  const bool was_ready = ready_, was_caught_up = gossip_.announcer.caught_up;
  lag_.tick(ready_);
  bootstrap_if_first();
  bool caught_up = judge_caught_up(drain);
  if (was_caught_up && !caught_up && lag_.is_stale()) {
    lag_.measure(ready_);
    caught_up = judge_caught_up(drain);
  }
  if (caught_up != was_caught_up) set_caught_up(caught_up);
  tell_lag();
  if (caught_up && !ready_) confirm();
  judge_folders(drain, was_ready);
  NodeRole& role = gossip_.announcer.role;
  role.served.clear();
  for (const auto& [id, health] : folders_) {
    if (health.verdict.first == State::ready) role.served.push_back(id);
  }
  role.serves_a_folder = trees_.size() > 1 && (ready_ || !role.served.empty());
  tell_role();
  if (ready_ != was_ready)
    env_.info(ready_ ? "this server is ready" : "this server is not ready: " + readiness_.reason);
}

bool Health::judge_caught_up(DrainView::Phase drain) {
  using Phase = DrainView::Phase;
  readiness_ = lag_.figures();
  std::optional<Verdict> verdict = find_stop(readiness_.folders);
  const auto needs_scan = [](const Tree& tree) { return tree.folder().has_unfinished_index(); };
  const bool scans = any_tree(trees_, needs_scan);
  const bool awaits_rules =
      any_tree(trees_, [](const Tree& t) { return !t.folder().is_syncing(); });
  NodeRole& role = gossip_.announcer.role;
  role.halted = verdict || scans || (awaits_rules && role.fully_synced);
  if (!verdict) verdict = find_withdrawal(drain);
  // The scan of a new folder waits for the other servers, so they are the better explanation.
  if (!verdict && scans && !awaits_rules) verdict = {State::starting, "first scan in progress"};
  if (!verdict) verdict = find_isolation();
  if (!verdict) verdict = find_lag();
  if (!verdict && awaits_rules)
    verdict = {State::starting, "waiting for the cluster's .synclineignore"};
  if (!verdict && drain == Phase::replicating)
    verdict = {State::draining, "waiting until another server has all files"};
  std::tie(readiness_.state, readiness_.reason) = verdict.value_or(Verdict{State::ready, ""});
  return readiness_.takes_readers();
}

void Health::judge_folders(DrainView::Phase drain, bool was_ready) {
  if (ready_ || trees_.size() < 2) return folders_.clear();
  std::erase_if(folders_, [this](const auto& entry) { return !trees_.contains(entry.first); });
  std::optional<Verdict> of_node = find_withdrawal(drain);
  if (!of_node) of_node = find_isolation();
  // A new node, and one that is about to be ready as a whole, first hears from its peers.
  const bool may_admit =
      gossip_.announcer.role.fully_synced && !gossip_.announcer.caught_up && !lag_.is_stale();
  for (const FolderLag& lag : readiness_.folders) {
    const Tree& tree = trees_.at(lag.folder);
    FolderHealth& health = folders_[lag.folder];
    const bool is_ready = was_ready || health.verdict.first == State::ready;
    std::optional<Verdict> obstacle = find_stop({&lag, 1});
    if (!obstacle) obstacle = of_node;
    if (!obstacle) obstacle = find_obstacle(tree, lag, is_ready);
    if (obstacle) {
      health = {*std::move(obstacle), std::nullopt};
      continue;
    }
    if (!is_ready && !health.goal) health.goal = env_.index.vector();
    if (is_ready || (may_admit && !tree.has_pending(*health.goal)))
      health = {{State::ready, ""}, std::nullopt};
    else
      health.verdict = {State::catching_up, "fetching the last changes"};
  }
}

// Log entries that have not arrived yet may belong to any folder, so they count for each.
std::optional<Health::Verdict> Health::find_obstacle(const Tree& tree, const FolderLag& lag,
                                                     bool is_ready) const {
  if (!tree.folder().is_syncing())
    return Verdict{State::starting, "waiting for the cluster's .synclineignore"};
  if (tree.folder().has_unfinished_index())
    return Verdict{State::starting, "first scan in progress"};
  const auto is_ahead = [this](const Peer& peer) {
    return is_catching_up_with(peer) || gossip_.roll_calls.awaits(peer);
  };
  if (!is_ready && gossip_.peers.any(is_ahead))
    return Verdict{State::catching_up, "catching up with the other servers"};
  const std::uint64_t behind_ms = std::max(readiness_.missing_ms, lag.behind_ms);
  if (behind_ms > env_.options.limits.behind_ms && are_others_better())
    return Verdict{State::catching_up, fmt::format("{} s behind", behind_ms / 1000)};
  return std::nullopt;
}

Readiness Health::readiness_of(FolderId folder) const {
  const auto found = folders_.find(folder);
  if (found == folders_.end()) return {.state = readiness_.state, .reason = readiness_.reason};
  return {.state = found->second.verdict.first, .reason = found->second.verdict.second};
}

std::optional<Health::Verdict> Health::find_withdrawal(DrainView::Phase drain) const {
  if (is_stopping_) return Verdict{State::drained, "Syncline is stopping"};
  if (drain >= DrainView::Phase::leaving)
    return Verdict{State::drained, "out of service until you run `syncline resume`"};
  return std::nullopt;
}

// Returns what stops the whole node or one of these folders.
std::optional<Health::Verdict> Health::find_stop(std::span<const FolderLag> folders) const {
  if (!members_.departure().empty()) return Verdict{State::stopped, members_.departure()};
  if (!exclusion_.empty()) return Verdict{State::stopped, exclusion_};
  for (const FolderLag& lag : folders) {
    const FolderScope& folder = trees_.at(lag.folder).folder();
    if (folder.stopped() && !folder.paused)
      return Verdict{State::stopped, "stopped: " + folder.stop_reason};
  }
  if (!gossip_.clock.problem().empty()) return Verdict{State::stopped, gossip_.clock.problem()};
  for (const FolderLag& lag : folders) {
    const FolderScope& folder = trees_.at(lag.folder).folder();
    if (folder.paused) return Verdict{State::paused, folder.stop_reason};
  }
  for (const FolderLag& lag : folders) {
    const std::set<std::string>& paths = trees_.at(lag.folder).folder().problems.locked_out();
    if (paths.empty()) continue;
    return Verdict{State::stopped,
                   fmt::format("Syncline's user may not write to the directory of {}; give the "
                               "folder to that user with `chown -R`, or see `syncline explain`",
                               env_.shown(lag.folder, *paths.begin()))};
  }
  for (const FolderLag& lag : folders) {
    if (lag.full == 0) continue;
    const std::string refusal = trees_.at(lag.folder).disk_refusal();
    if (!refusal.empty())
      return Verdict{State::stopped, "cannot write to this server's disk: " + refusal};
    return Verdict{State::stopped,
                   fmt::format("no space left on this server for {}", counted(lag.full, "file"))};
  }
  return std::nullopt;
}

std::optional<Health::Verdict> Health::find_isolation() {
  constexpr const char* kSearching = "looking for the other servers";
  const Peers& peers = gossip_.peers;
  const std::uint64_t now_ms = env_.now.mono_ms;
  if (std::string why = gossip_.exclusion(); !why.empty()) return Verdict{State::cut_off, why};
  const bool is_alone = !peers.any_member_linked();
  // Just after the start, give the other members time to connect, including those that were absent
  // when this node stopped. A node that is already ready stays so if a new member appears
  // meanwhile.
  const bool may_find_more = !peers.all_members_linked() || (is_alone && members_.has_others());
  if (now_ms < env_.started_ms + kSearchMs && may_find_more && !ready_)
    return Verdict{State::starting, kSearching};
  if (!gossip_.announcer.role.fully_synced && !peers.has_source()) {
    // `syncline bootstrap` would put this node into service with a part of the files.
    if (peers.any([](const Peer& peer) { return peer.role.fully_synced; }))
      return Verdict{
          State::starting,
          "it is not fully synced yet, and waits for a server that is scanning, paused or stopped"};
    return Verdict{State::starting,
                   "it is not fully synced yet, and cannot reach a server that is; if this is the "
                   "first server, put your files into the folder and run `syncline bootstrap`"};
  }
  // In a cluster of two, each member may serve users alone. But the server that founded the cluster
  // always counts as fully synced, even with a new, empty index, so it must catch up once first.
  if (is_alone && members_.ids().size() >= 2 && !has_caught_up_once_)
    return Verdict{State::starting,
                   "it has not caught up with the cluster yet, and cannot reach any other server"};
  const auto is_reached = [&](const NodeId& member) {
    return member == env_.options.self || peers.greeted(member) != nullptr;
  };
  if (members_.lacks_quorum(is_reached)) {
    search_until_ms_ = now_ms + kSearchMs;
    return Verdict{State::cut_off, "it cannot reach half of the servers"};
  }
  if (now_ms < search_until_ms_ && !peers.all_members_linked())
    return Verdict{State::catching_up, kSearching};
  return std::nullopt;
}

// A node must catch up completely once. It then counts as caught up while its lag is within
// ReadyLimits.
std::optional<Health::Verdict> Health::find_lag() const {
  const bool caught_up = gossip_.announcer.caught_up;
  if (!caught_up) {
    for (const auto& [node, peer] : gossip_.peers) {
      if (is_catching_up_with(peer) || gossip_.roll_calls.awaits(peer))
        return Verdict{State::catching_up, "catching up with " + peer.name};
    }
  }
  const bool too_old = lag_ms() > env_.options.limits.behind_ms && are_others_better();
  if (too_old && readiness_.missing_ms == lag_ms())
    return Verdict{State::catching_up, fmt::format("{} still to be received, {} s behind",
                                                   counted(readiness_.missing, "change"),
                                                   readiness_.missing_ms / 1000)};
  for (const FolderLag& lag : readiness_.folders) {
    if ((!caught_up && !lag_.has_caught_up() && lag.changes > 0) ||
        (too_old && lag.behind_ms == lag_ms()))
      return Verdict{State::catching_up,
                     fmt::format("{} still to be transferred, {} s behind",
                                 counted(lag.changes, "file"), lag.behind_ms / 1000)};
  }
  return std::nullopt;
}

// A peer whose clock is wrongly ahead is ignored. This node refuses its log, and so would never
// catch up and become ready.
bool Health::is_catching_up_with(const Peer& peer) const {
  return !gossip_.peers.has_caught_up_with(peer) && !gossip_.clock.is_outvoted(peer);
}

std::uint64_t Health::lag_ms() const {
  std::uint64_t oldest = readiness_.missing_ms;
  for (const FolderLag& lag : readiness_.folders) oldest = std::max(oldest, lag.behind_ms);
  return oldest;
}

// True if this lagging node should leave its users to the members that are up to date. While it is
// making progress, it can still fetch a missing file on demand, so it steps back only if those
// members are a majority. If it makes no progress, one such member is enough.
bool Health::are_others_better() const {
  const auto level =
      static_cast<std::size_t>(std::ranges::count_if(gossip_.peers, [](const auto& link) {
        const Peer& peer = link.second;
        return peer.ready && !peer.behind && !peer.role.archive;
      }));
  const bool advances = any_tree(trees_, [&](const Tree& tree) {
    return env_.now.mono_ms < tree.folder().progress_ms + env_.options.limits.behind_ms;
  });
  const auto web_servers = static_cast<std::size_t>(std::ranges::count_if(
      members_.ids(), [this](const NodeId& member) { return !members_.is_archive(member); }));
  return advances ? level * 2 > web_servers : level > 0;
}

// Tells the peers when the lag crosses half of its limit. So all receivers of a burst know that the
// others are lagging too, before any of them reaches the limit and considers going out of service.
void Health::tell_lag() {
  Announcer& announcer = gossip_.announcer;
  const bool behind = lag_ms() > env_.options.limits.behind_ms / 2;
  if (std::exchange(announcer.behind, behind) == behind) return;
  for (auto& [node, peer] : gossip_.peers) {
    if (peer.greeted) announcer.announce(peer);
  }
}

void Health::tell_role() {
  Announcer& announcer = gossip_.announcer;
  if (std::exchange(told_role_, announcer.role) == announcer.role) return;
  for (auto& [node, peer] : gossip_.peers) {
    if (peer.greeted && peer.told.role != announcer.role) announcer.announce(peer);
  }
}

void Health::set_caught_up(bool caught_up) {
  gossip_.announcer.caught_up = caught_up;
  ready_ = false;
  offers_.clear();
  for (auto& [node, peer] : gossip_.peers) {
    if (peer.greeted) {
      if (caught_up) {
        offer(peer);
      } else {
        gossip_.announcer.announce(peer);
      }
    }
  }
  if (caught_up) {
    lag_.measure(false);
  } else {
    lag_.measure_soon();
  }
}

void Health::on_link_up(Peer& peer) {
  if (gossip_.announcer.caught_up && !ready_) offer(peer);
  if (peer.told.caught_up != gossip_.announcer.caught_up ||
      peer.told.behind != gossip_.announcer.behind || peer.told.role != gossip_.announcer.role)
    gossip_.announcer.announce(peer);
  lag_.measure_soon();
}

// Tells the peer that this node has caught up, and asks for a confirmation. The peer handles the
// three messages in order. After the Announce, it includes this node in `syncline wait`. Its answer
// to AskVector covers all files whose waits ended without this node. Its Pong proves that it has
// handled both.
void Health::offer(Peer& peer) {
  gossip_.announcer.announce(peer);
  env_.send(peer.node, Lane::control, AskVector{});
  const auto on_answer = [this, node = peer.node](const auto& answer) {
    end_offer(node, answer.has_value());
  };
  offers_[peer.node] = gossip_.requests.ask(peer.node, Ping{}, kRequestTimeoutMs, on_answer);
}

void Health::end_offer(const NodeId& node, bool is_confirmed) {
  offers_.erase(node);
  Peer* peer = gossip_.peers.find(node);
  if (!peer) return;
  if (!is_confirmed) return offer(*peer);
  peer->catch_up_goal = peer->vector;
  lag_.measure_soon();
}

void Health::confirm() {
  ready_ = offers_.empty() && lag_.has_caught_up() &&
           !gossip_.peers.any([this](const Peer& peer) { return is_catching_up_with(peer); });
  // The lag does not include paths that are reported as problems, and a new node reports all
  // missing files that way while the peer that has them is disconnected. It must not become fully
  // synced if it may still get them.
  const auto may_get_more = [](const Tree& t) { return t.folder().problems.may_find_source(); };
  if (ready_ && !gossip_.announcer.role.fully_synced) ready_ = !any_tree(trees_, may_get_more);
  if (ready_) return become_fully_synced("it has caught up with a fully synced server");
  readiness_.state = State::catching_up;
  readiness_.reason =
      offers_.empty() ? "fetching the last changes" : "telling the other servers that it is ready";
}

}  // namespace syncline::core
