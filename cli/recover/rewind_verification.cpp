#include "cli/recover/rewind_verification.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <thread>

#include "cli/ask.h"
#include "cli/recover/arrivals.h"
#include "cli/recover/run_rewind.h"
#include "protocol/limits.h"
#include "protocol/subtree.h"
#include "protocol/text/plural.h"

namespace syncline {
namespace {

using SteadyClock = std::chrono::steady_clock;

// Servers report about once a second. They report a stuck path after some seconds.
constexpr std::chrono::milliseconds kReportAge{1200}, kStatusEvery{100}, kFollowTimeout{15'000};

void add_unverified(RewindReply& reply, std::string path, std::string why) {
  ++reply.unverified;
  if (reply.unverified_paths.size() < limits::history_listed)
    reply.unverified_paths.push_back({std::move(path), std::move(why)});
}

// A problem without a folder's name may be that of the only folder.
bool concerns(const ProblemStatus& problem, const RewindReply& reply) {
  if (!traits_of(problem.kind).leaves_rewind_unverified) return false;
  if (problem.path.empty()) return problem.folder == reply.folder;
  return (problem.folder.empty() || problem.folder == reply.folder) &&
         (is_at_or_below(problem.path, reply.path) || is_at_or_below(reply.path, problem.path));
}

// `count` includes the problems that are not listed.
void report_problems(const std::string& server, const std::vector<ProblemStatus>& problems,
                     std::uint64_t count, RewindReply& reply) {
  for (const ProblemStatus& problem : problems) {
    if (concerns(problem, reply))
      add_unverified(reply, problem.path.empty() ? reply.folder : problem.path,
                     fmt::format("on {}: {}", server, problem.problem));
  }
  if (problems.size() >= PeerStatus::kMaxProblems && count > problems.size())
    add_unverified(
        reply, reply.folder,
        fmt::format("on {}: {}", server, counted(count - problems.size(), "more problem")));
}

// Notes how far each peer has come. On a busy site, all may never lack nothing at the same time.
class Followers {
 public:
  // Returns whether it is worth waiting longer.
  bool update(const StatusReply& status) {
    bool is_awaited = false;
    for (const PeerStatus& peer : status.peers) {
      if (!peer.linked) continue;
      const std::uint64_t lacks = peer.lacks().value_or(0);
      const auto [least, is_first] = least_lack_.try_emplace(peer.id, lacks);
      if (is_first || lacks < least->second) deadline_ = SteadyClock::now() + kFollowTimeout;
      least->second = std::min(least->second, lacks);
      is_awaited |= least->second > 0;
    }
    return is_awaited && SteadyClock::now() < deadline_;
  }
  bool has_followed(const PeerStatus& peer) const {
    const auto least = least_lack_.find(peer.id);
    return least != least_lack_.end() && least->second == 0;
  }

 private:
  std::map<NodeId, std::uint64_t> least_lack_;
  SteadyClock::time_point deadline_;
};

}  // namespace

Status report_unknown_past(const Context& context, const RewindRequest& request,
                           RewindReply& reply) {
  const bool is_reject = request.action == RewindRequest::Action::reject;
  const auto found = follow_rewind(context, {.action = RewindRequest::Action::check,
                                             .folder = is_reject ? reply.folder : request.folder,
                                             .path = is_reject ? "." : request.path,
                                             .to = is_reject ? reply.since : request.to,
                                             .dry_run = true,
                                             .server = reply.server});
  if (!found) return tl::unexpected(found.error());
  for (const RewindReply::Line& line : found->unverified_paths)
    add_unverified(reply, line.path, line.what);
  reply.unverified += found->unverified - found->unverified_paths.size();
  return {};
}

Status report_unverified_servers(const Context& context, RewindReply& reply) {
  std::this_thread::sleep_for(kReportAge);
  Followers followers;
  auto status = ask(context.home, StatusRequest{});
  while (status && followers.update(*status)) {
    std::this_thread::sleep_for(kStatusEvery);
    status = ask(context.home, StatusRequest{});
  }
  if (!status) return tl::unexpected(status.error());
  report_problems(status->node, status->problems, status->totals.problems, reply);
  // An evicted archive has no peers, and only its own folder to put back.
  for (const PeerStatus& peer : status->peers) {
    if (std::ranges::count(peer.declined, reply.folder) > 0) continue;
    if (!followers.has_followed(peer))
      add_unverified(reply, reply.folder,
                     fmt::format("{} has not applied the changes: {}", peer.name,
                                 peer.reason.empty() ? "it is still behind" : peer.reason));
    report_problems(peer.name, peer.problems, peer.problem_count, reply);
  }
  return {};
}

Status report_missing_files(const Context& context, RewindReply& reply) {
  if (reply.restored + reply.reverted > reply.changes.size())
    return report_unverified_servers(context, reply);
  std::vector<std::string> paths;
  for (const RewindReply::Line& line : reply.changes)
    if (!line.path.ends_with('/')) paths.push_back(line.path);
  if (paths.empty() && reply.reverted + reply.directories > 0)
    return report_unverified_servers(context, reply);
  return await_arrivals(context, reply.folder, paths).map([&](const auto& missing) {
    for (const RewindReply::Line& line : missing) add_unverified(reply, line.path, line.what);
  });
}

}  // namespace syncline
