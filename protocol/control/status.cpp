#include "protocol/control/status.h"

#include <fmt/format.h>

#include <algorithm>

#include "protocol/text/plural.h"

namespace syncline {

void LatencyHistogram::add(std::uint64_t us) {
  ++counts[static_cast<std::size_t>(std::ranges::lower_bound(kBoundsUs, us) - kBoundsUs.begin())];
  sum_us += us;
}

std::string state_text(std::string_view state, std::string_view reason) {
  const std::string prefix = fmt::format("{}: ", state);
  while (reason.starts_with(prefix)) reason.remove_prefix(prefix.size());
  return reason.empty() ? std::string(state) : prefix + std::string(reason);
}

std::string summary_of(const StatusReply& s) {
  std::uint64_t ready = s.ready, problems = s.totals.problems;
  std::uint64_t lacks = std::max(s.progress.left, s.totals.pending);
  // A stalled server has not read its own changes, so nobody can count them.
  const auto has_stall = [](const std::vector<ProblemStatus>& list) {
    return std::ranges::count(list, ProblemKind::stalled, &ProblemStatus::kind) > 0;
  };
  // Nor does a server that has left the cluster, which is stopped and lists no other servers.
  bool unknown = has_stall(s.problems) || (s.state == NodeState::stopped && s.peers.empty());
  for (const PeerStatus& peer : s.peers) {
    ready += peer.ready;
    problems += peer.problem_count;
    lacks = std::max(lacks, peer.lacks().value_or(0));
    unknown |= !peer.behind || has_stall(peer.problems);
  }
  const std::string behind = unknown      ? "? behind"
                             : lacks == 0 ? "nothing behind"
                                          : counted(lacks, "change") + " behind";
  std::string line = fmt::format(
      "{} of {} ready, {}, {}", ready, counted(s.peers.size() + 1, "server"), behind,
      s.totals.conflicts == 0 ? "no conflicts" : counted(s.totals.conflicts, "conflict"));
  if (problems > 0) line += ", " + counted(problems, "problem");
  // In a cluster of persistent servers that are fully synced, "ready" has said it all.
  if (s.ephemeral || !s.absent.empty() || std::ranges::count(s.peers, true, &PeerStatus::ephemeral))
    line +=
        fmt::format("; {} fully synced, {} persistent", s.fully_synced_copies, s.persistent_copies);
  if (!s.absent.empty()) line += fmt::format(", {} absent", s.absent.size());
  return line;
}

}  // namespace syncline
