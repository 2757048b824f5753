#include "node/daemon/commands/runs/arrivals.h"

#include "node/daemon/monitoring/folder_copies.h"
#include "node/replica/runs/arrival_goal.h"
#include "protocol/subtree.h"

namespace syncline {

// Servers report about once a second, so a problem counts only once it has outlasted a report.
constexpr std::chrono::milliseconds kArrivalReportAge{1'500}, kArrivalInspection{250};
constexpr std::chrono::seconds kArrivalStall{15}, kDecisionTimeout{10};
constexpr const char* kServerBehind = "behind";

// Returns the ServerState::state. It is kServerBehind if waiting may help.
static std::string server_state_of(PathReason reason) {
  using enum PathReason;
  constexpr PathReason kLasting[] = {no_folder, folder_stopped, ignored,     receive_only,
                                     send_only, disk_full,      cannot_hold, stuck};
  if (reason == folder_paused) return "paused";
  if (reason == mass_change) return "holding";
  return std::ranges::count(kLasting, reason) > 0 ? "problem" : kServerBehind;
}

// Returns the problems by which a disk may differ from the index.
// `concerns` selects them by their path, which is "" for the whole folder.
static std::vector<Arrivals::Missing> reported_troubles(
    const StatusReply& status, const std::string& folder,
    const std::function<bool(const std::string&)>& concerns) {
  std::vector<Arrivals::Missing> troubles;
  const auto add = [&](const std::string& server, const std::vector<ProblemStatus>& problems) {
    for (const ProblemStatus& each : problems) {
      // A problem without a folder's name may be that of the only folder.
      const bool is_here = each.folder == folder || (each.folder.empty() && !each.path.empty());
      if (!is_here || !traits_of(each.kind).leaves_rewind_unverified) continue;
      const char* state = each.kind == ProblemKind::folder_paused ? "paused" : "problem";
      if (concerns(each.path)) troubles.push_back({each.path, {server, state, each.problem}});
    }
  };
  add(status.node, status.problems);
  for (const PeerStatus& peer : status.peers) {
    if (std::ranges::count(peer.declined, folder) == 0) add(peer.name, peer.problems);
  }
  return troubles;
}

void Arrivals::add_servers_in_trouble(RecoveryVerdict& verdict, FolderId folder) const {
  const std::string name = folders_.name_of(folder);
  for (const Missing& trouble : reported_troubles(status_(), name, &std::string::empty))
    add_server(verdict, trouble.server);
  add_servers_down(verdict, folder);
  for (const MassChange& alarm : driver_.replica().history_summary(folder).alarms) {
    const std::string reason = "holds the changes of " + members_.name_of(alarm.writer) + " back";
    for (const NodeId& member : alarm.held_on)
      add_server(verdict, {members_.name_of(member), "holding", reason});
  }
}

void Arrivals::add_servers_down(RecoveryVerdict& verdict, FolderId folder) const {
  const auto without = members_without(folder, members_, links_);
  for (const NodeId& peer : members_.peers()) {
    if (!is_linked(peer) && !std::ranges::contains(without, peer))
      add_server(verdict, down_server(members_.name_of(peer)));
  }
}

// A server whose folder is paused takes decisions, but answers no wait. Its acknowledgement of all
// changes counts as well, but comes later, and on a busy site perhaps never.
Async<RecoveryVerdict> Arrivals::await_decision(std::vector<FolderId> folders) {
  co_await commit();
  WaitGroup waits = new_waits();
  for (const FolderId id : folders)
    waits.add_versions(id, "", members_without(id, members_, links_));
  RecoveryVerdict verdict;
  const auto has_arrived = [&] {
    waits.poll(current_time());
    verdict = {};
    for (const PeerView& peer : driver_.replica().peers()) {
      const auto has_answered = [&](const WaitGroup::Wait& wait) {
        return std::ranges::contains(wait.view.have, peer.node);
      };
      if (peer.linked && peer.behind > 0 && std::ranges::contains(members_.peers(), peer.node) &&
          !std::ranges::all_of(waits.waits(), has_answered))
        add_server(verdict, {members_.name_of(peer.node), "behind", "it has not confirmed it"});
    }
    return verdict.servers.empty();
  };
  co_await work_.until(has_arrived, kDecisionTimeout);
  for (const FolderId id : folders) add_servers_down(verdict, id);
  for (const ServerState& server : std::vector(verdict.servers))
    add_left(verdict, server, "", "the decision is made, but is not in force yet");
  conclude(verdict);
  co_return verdict;
}

void Arrivals::Check::note_left(const std::string& what, std::uint64_t left) {
  const auto [least, is_new] = least_left.try_emplace(what, left);
  if (is_new || left < least->second) advanced = Clock::now();
  // The first reports are from before the change.
  if (left < least->second || Clock::now() < began + kArrivalReportAge) least->second = left;
}

// Only a new minimum is progress, because on a busy site the backlogs never stand still.
void Arrivals::note_progress(Check& check, const StatusReply& status) {
  const auto& waits = check.waits.waits();
  const auto is_open = [](const WaitGroup::Wait& wait) { return !wait.view.over; };
  const auto open = static_cast<std::uint64_t>(std::ranges::count_if(waits, is_open));
  check.note_left("waits", open);
  if (open == 0) return;
  check.note_left("pending", driver_.index().counts(check.folder).pending);
  for (const PeerStatus& peer : status.peers) {
    check.note_left("changes of " + peer.name, peer.lacks().value_or(0));
    if (peer.progress.bytes_left > 0)
      check.note_left("bytes of " + peer.name, peer.progress.bytes_left);
  }
  if (status.progress.bytes_left > 0) check.note_left("bytes", status.progress.bytes_left);
}

// Adds the servers that have not confirmed a path. Returns whether one of them may still do so.
bool Arrivals::add_unconfirmed(Check& check, std::vector<Missing>& missing) const {
  std::set<std::string> reported;
  for (const Missing& each : missing) reported.insert(each.server.name);
  const NodeId& self = members_.all().front().node;
  const auto state_of = [&](const NodeId& member, const WaitGroup::Wait& wait) -> ServerState {
    const std::string name = members_.name_of(member);
    if (member != self && !is_linked(member)) return down_server(name);
    if (member == self && !wait.view.refusal.empty()) return {name, "problem", wait.view.refusal};
    for (const ServerExplanation& each : check.explanation->servers) {
      const PathReason reason = path_reason_named(each.reason).value_or(PathReason::stuck);
      if (each.server == name && check.explanation->path == wait.path && !is_settled(reason))
        return {name, server_state_of(reason), each.text};
    }
    return {name, kServerBehind, "has not applied all changes; see: syncline status"};
  };
  std::set<NodeId> seen;
  bool is_awaited = false, is_explained = false;
  for (const WaitGroup::Wait& wait : check.waits.waits()) {
    std::vector<NodeId> members = wait.view.lacking;
    members.insert(members.end(), wait.view.absent.begin(), wait.view.absent.end());
    if (!wait.view.refusal.empty()) members = {self};
    if (wait.view.is_missing) continue;  // somebody has deleted it again
    for (const NodeId& member : members) {
      if (!seen.insert(member).second) continue;
      ServerState server = state_of(member, wait);
      if (server.state != "down" && !wait.path.empty() && !std::exchange(is_explained, true))
        explainer_.explain(check.folder, wait.path, kArrivalReportAge,
                           [kept = check.explanation](ExplainReply reply) { *kept = reply; });
      if (reported.contains(server.name) && server.state == kServerBehind) continue;
      is_awaited |= server.state == kServerBehind && !wait.view.over;
      // An explanation is more exact than a report, and would otherwise appear beside it.
      std::erase_if(missing, [&](const Missing& other) {
        return other.server.name == server.name &&
               (other.path == wait.path ||
                (other.path.empty() && other.server.state == server.state));
      });
      missing.insert(missing.begin(), {wait.path, std::move(server)});
    }
  }
  return is_awaited;
}

// Returns nullopt if it is worth waiting longer.
std::optional<std::vector<Arrivals::Missing>> Arrivals::inspect(Check& check, bool is_over,
                                                                bool is_due) {
  const StatusReply status = status_();
  note_progress(check, status);
  const auto concerns = [&](const std::string& path) {
    return std::ranges::any_of(check.paths, [&](const std::string& each) {
      return is_at_or_below(path, each) || is_below(each, path);
    });
  };
  auto missing = reported_troubles(status, folders_.name_of(check.folder), concerns);
  // A server's confirmation covers the named files, whatever else is wrong there. But a directory
  // may contain something that is not synced at all, such as a FIFO or an open file.
  const auto is_subtree = [](const WaitGroup::Wait& wait) { return wait.view.is_subtree; };
  if (is_over && check.waits.unconfirmed().empty() &&
      std::ranges::none_of(check.waits.waits(), is_subtree))
    missing.clear();
  const bool is_awaited = add_unconfirmed(check, missing);
  if (is_over && missing.empty()) return missing;
  const auto stalled = Clock::now() - check.advanced;
  if (!is_due && stalled < (is_awaited || missing.empty() ? kArrivalStall : kArrivalReportAge))
    return std::nullopt;
  if (missing.empty())
    missing.push_back({"", {status.node, "behind", "has not checked all paths"}});
  return missing;
}

Async<std::vector<Arrivals::Missing>> Arrivals::await_files(
    FolderId folder, std::vector<std::string> paths, std::optional<Clock::duration> timeout) {
  WaitGroup waits = new_waits();
  Check check{folder, std::move(paths), waits};
  const std::vector<NodeId> declined = members_declining(folder, members_, links_);
  if (!members_.is_gone()) {  // an evicted archive has only its own folder to put back
    for (const std::string& path : check.paths)
      waits.add(folder, path, arrival_goal(path, declined));
  }
  co_await commit();
  for (bool is_over = false;;) {
    const auto has_just_ended = [&] {
      return waits.poll(current_time()) && !std::exchange(is_over, true);
    };
    co_await work_.until(has_just_ended, kArrivalInspection);
    auto missing = inspect(check, is_over, timeout && Clock::now() >= check.began + *timeout);
    if (missing) co_return *std::move(missing);
  }
}

}  // namespace syncline
