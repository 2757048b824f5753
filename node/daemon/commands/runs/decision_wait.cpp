#include "node/daemon/commands/runs/decision_wait.h"

#include "node/daemon/monitoring/folder_copies.h"

namespace syncline {

// A server that has not answered by then follows later, by itself.
constexpr std::chrono::seconds kDecisionTimeout{2};

void DecisionWait::add(FolderId folder) {
  waits_.add_versions(folder, "", members_without(folder, members_, links_));
  deadline_ = Clock::now() + kDecisionTimeout;
}

// A server whose folder is paused takes decisions, but answers no wait. Its acknowledgement of all
// changes counts as well, but comes later, and on a busy site perhaps never.
std::vector<ServerState> DecisionWait::unconfirmed() const {
  std::vector<ServerState> servers;
  const std::vector<PeerView> peers = driver_.replica().peers();
  for (const NodeId& member : members_.peers()) {
    const std::string name = members_.name_of(member);
    const auto peer = std::ranges::find(peers, member, &PeerView::node);
    const auto has_answered = [&](const WaitGroup::Wait& wait) {
      return std::ranges::count(wait.view.have, member) > 0;
    };
    if (peer == peers.end() || !peer->linked)
      servers.push_back({name, "down", std::string(text_of(PathReason::server_down).text)});
    else if (peer->behind > 0 && !std::ranges::all_of(waits_.waits(), has_answered))
      servers.push_back({name, "behind", "has not confirmed the change yet"});
  }
  return servers;
}

std::optional<RecoveryVerdict> DecisionWait::poll() {
  waits_.poll(current_time());
  const std::vector<ServerState> servers = unconfirmed();
  if (std::ranges::count(servers, "behind", &ServerState::state) > 0 && Clock::now() < deadline_)
    return std::nullopt;
  RecoveryVerdict verdict{servers.empty(), servers};
  if (!verdict.complete)
    verdict.advice = {"the other servers follow by themselves once they are in sync"};
  return verdict;
}

}  // namespace syncline
