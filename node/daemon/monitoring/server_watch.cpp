#include "node/daemon/monitoring/server_watch.h"

#include <fmt/format.h>

#include "node/daemon/monitoring/folder_copies.h"

namespace syncline {

// Everybody reports to everybody. The pauses grow with the cluster, so that a node's cost does not.
constexpr std::chrono::milliseconds kReportInterval{900}, kReportIntervalPerPeer{50};
constexpr std::chrono::milliseconds kMinReportIntervalPerPeer{5};
constexpr std::size_t kPeersWithoutPause = 8;
constexpr std::chrono::seconds kUnhealthyAfter{5};  // a restart is shorter

void ServerWatch::poll(const std::function<StatusReply()>& status) {
  const Outline outline{driver_.replica().readiness().state, folders_.all().size(),
                        links_.changes()};
  const auto now = Clock::now();
  if (now < (outline == outline_ ? due_ : earliest_)) return;
  const StatusReply s = status();
  const auto peers = static_cast<int>(s.peers.size());
  outline_ = outline;
  due_ = now + std::max(kReportInterval, peers * kReportIntervalPerPeer);
  if (s.peers.size() > kPeersWithoutPause) earliest_ = now + peers * kMinReportIntervalPerPeer;
  links_.send_report(report_of(s), activity_.take_latencies());
  for (const Latency& latency : links_.take_latencies()) activity_.add_latency(latency);
  judge(s.id, s.node, state_name(s.state), s.reason);
  for (const PeerStatus& peer : s.peers) judge(peer.id, peer.name, peer.state, peer.reason);
}

Report ServerWatch::report_of(const StatusReply& s) const {
  Report report;
  report.state = state_name(s.state);
  report.reason = s.reason;
  report.version = s.version;
  for (const auto& folder : folders_.all()) {
    if (folder->home.removing) continue;
    report.folders.push_back(folder->id());
    if (folder->home.settings.mode == FolderMode::send_only)
      report.send_only.push_back(folder->id());
  }
  report.declined = folders_.declined();
  report.places = places_for_peers(s, folders_, links_);
  report.pending = s.totals.pending;
  report.progress = s.progress;
  report.disk = s.disk;
  report.problem_count = s.totals.problems;
  for (const ProblemStatus& problem : s.problems) {
    if (report.problems.size() == PeerStatus::kMaxProblems) break;
    report.problems.push_back(problem);
    // Problems of the whole node are dated "now", which would make every report a new one.
    if (problem.path.empty() || problem.since == s.now) report.problems.back().since = {};
  }
  return report;
}

static std::string unhealthy_key(const NodeId& node) { return "unwell/" + to_hex(node); }

void ServerWatch::forget(const NodeId& member) {
  verdicts_.erase(member);
  driver_.index().drop_meta(unhealthy_key(member));
}

// The verdict is saved, so that "healthy" follows "unhealthy" also across a restart of this node.
void ServerWatch::judge(const NodeId& id, const std::string& name, std::string_view state,
                        const std::string& reason) {
  if (!verdicts_.contains(id))
    verdicts_[id].unhealthy = driver_.index().meta(unhealthy_key(id)).has_value();
  Verdict& verdict = verdicts_[id];
  if (state == "ready" || state == "draining" || state == "drained") {
    verdict.healthy_at = Clock::now();
    if (!std::exchange(verdict.unhealthy, false)) return;
    driver_.index().drop_meta(unhealthy_key(id));
    events_.raise({.type = "healthy", .server = name, .text = std::string(state)});
  } else if (Clock::now() - verdict.healthy_at > kUnhealthyAfter &&
             !std::exchange(verdict.unhealthy, true)) {
    driver_.index().put_meta(unhealthy_key(id), "1");
    events_.raise({.type = "unhealthy", .server = name, .text = state_text(state, reason)});
  }
}

}  // namespace syncline
