#include "cli/setup/lb/check_verdict.h"

#include <fmt/ranges.h>

#include <algorithm>

namespace syncline {
namespace {

using namespace lb_check;

std::vector<std::string> ready_web_peers(const LbCheckOptions& o) {
  std::vector<std::string> names;
  for (const PeerStatus& peer : o.member->status.peers) {
    if (peer.linked && peer.ready && !peer.archive &&
        std::ranges::count(o.not_web_servers, peer.name) == 0)
      names.push_back(peer.name);
  }
  return names;
}

std::size_t count_opaque_labels(const StatusReply& status, const LbTurns& turns) {
  return static_cast<std::size_t>(std::ranges::count_if(turns.nodes, [&](const auto& entry) {
    return entry.first != status.node &&
           std::ranges::count(status.peers, entry.first, &PeerStatus::name) == 0;
  }));
}

void judge_unnamed_answers(const LbTurns& gets, Diagnostics& out) {
  if (std::ranges::any_of(gets.others, [](const auto& entry) { return is_outage(entry.first); }))
    out.push_back(
        {bad, fmt::format("requests for {} failed ({}); make sure that the web servers and the "
                          "application run, and that the load balancer can reach them",
                          kLbHealthyPath, statuses_text(gets.others))});
  else if (gets.without_cookie > 0)
    out.push_back({bad,
                   "health checks: the load balancer uses servers that have no cookie, such as its "
                   "backup servers; make sure that it can reach the health port (syncline config "
                   "get health_port), and that each server line has `cookie NAME`"});
  else
    out.push_back(
        {unknown,
         fmt::format(
             "cannot tell which servers get requests, because the answers for {} did not name "
             "their server ({}); to test that, let each web server send its Syncline name in the "
             "header X-Served-By, also with errors, and pass any login with --header",
             kLbHealthyPath, statuses_text(gets.others))});
}

// Returns false if the result leaves nothing to say of a drain.
bool judge_used_servers(const LbCheckOptions& o, const LbRotation& seen, Diagnostics& out) {
  const LbTurns& gets = seen.gets;
  if (!gets.others.empty()) {
    judge_unnamed_answers(gets, out);
    return false;
  }
  const std::vector<std::string> unused = unused_servers(o, gets);
  if (unused.empty()) {
    out.push_back({good, fmt::format("requests went to {}", counts_text(gets.nodes))});
    return true;
  }
  if (seen.may_hash_address) {
    out.push_back(
        {unknown,
         fmt::format("cannot tell whether the load balancer uses all servers and obeys a drain: "
                     "all requests went to {}, perhaps because they came from one address",
                     gets.nodes.begin()->first)});
    return false;
  }
  out.push_back(
      {bad,
       fmt::format("health checks: {} {} ready, but all requests went to {}. Either the load "
                   "balancer does not list that server, or it cannot reach its health port, or the "
                   "web server is down, or a rule sends every POST to one server. If the server "
                   "runs no web server, add --except NAME",
                   fmt::join(unused, ", "), unused.size() == 1 ? "is" : "are",
                   counts_text(gets.nodes))});
  return std::ranges::count(unused, o.member->status.node) == 0;
}

void judge_drain(const LbCheckOptions& o, const LbRotation& seen, Diagnostics& out) {
  const StatusReply& status = o.member->status;
  const LbTurns* without = status.ready ? (seen.drained ? &*seen.drained : nullptr) : &seen.gets;
  const char* state = status.ready ? "drained" : "not ready";
  if (status.ready && !reaches_member(o, seen.gets) && unused_servers(o, seen.gets).empty()) {
    out.push_back({unknown, fmt::format("health checks: cannot tell, because {} is not a web "
                                        "server; run this check on a web server",
                                        status.node)});
  } else if (!status.ready && o.member->is_folder_ready && reaches_member(o, seen.gets)) {
    out.push_back({unknown, fmt::format("health checks: cannot tell, because {} is ready for the "
                                        "folder {}, but not for another one; see: syncline status",
                                        status.node, o.member->folder.name)});
  } else if (!has_stand_in(o, seen.gets)) {
    out.push_back({unknown, fmt::format("health checks: cannot tell, because no other server is "
                                        "ready and in use, so {} cannot be "
                                        "drained; check again when another server is ready",
                                        status.node)});
  } else if (!without && o.skips_drain) {
    out.push_back({unknown, "health checks: cannot tell, because the drain was left out"});
  } else if (!without) {
    out.push_back(
        {unknown,
         fmt::format("health checks: cannot tell, because {} could not be drained: {}", status.node,
                     seen.drain_error.empty() ? status.reason : seen.drain_error)});
  } else if (reaches_member(o, *without)) {
    out.push_back(
        {bad,
         fmt::format(
             "health checks: {} got requests while it was {} ({}), so the load balancer's checks "
             "do not reach Syncline; add the lines that `syncline lb` shows, or give slow checks "
             "more time with --timeout",
             status.node, state, counts_text(without->nodes))});
  } else if (!without->others.empty()) {
    out.push_back({bad, fmt::format("health checks: requests failed while {} was {} ({})",
                                    status.node, state, statuses_text(without->others))});
  } else {
    out.push_back({good, fmt::format("health checks: {} got no request while it was {}",
                                     status.node, state)});
  }
  if (!seen.resume_error.empty())
    out.push_back({bad, fmt::format("{} is still drained ({}); run: syncline resume", status.node,
                                    seen.resume_error)});
  else if (!seen.is_back)
    out.push_back(
        {unknown, fmt::format("health checks: {} is back in service, but the load balancer has not "
                              "used it again yet; check again with a longer --timeout",
                              status.node)});
}

}  // namespace

std::vector<std::string> unused_servers(const LbCheckOptions& options, const LbTurns& turns) {
  const StatusReply& status = options.member->status;
  std::vector<std::string> names = ready_web_peers(options);
  if (status.ready && !status.archive &&
      std::ranges::count(options.not_web_servers, status.node) == 0)
    names.insert(names.begin(), status.node);
  std::erase_if(names, [&](const std::string& name) { return turns.nodes.contains(name); });
  if (names.size() <= count_opaque_labels(status, turns)) names.clear();
  return names;
}

bool reaches_member(const LbCheckOptions& options, const LbTurns& turns) {
  const StatusReply& status = options.member->status;
  std::vector<std::string> others = ready_web_peers(options);
  std::erase_if(others, [&](const std::string& name) { return turns.nodes.contains(name); });
  return turns.nodes.contains(status.node) || count_opaque_labels(status, turns) > others.size();
}

bool has_stand_in(const LbCheckOptions& options, const LbTurns& turns) {
  const std::vector<std::string> others = ready_web_peers(options);
  if (!others.empty() && count_opaque_labels(options.member->status, turns) > 1) return true;
  return std::ranges::any_of(others,
                             [&](const std::string& name) { return turns.nodes.contains(name); });
}

void lb_check::judge_rotation(const LbCheckOptions& options, const LbRotation& seen, LbStage up_to,
                              Diagnostics& out) {
  const bool is_used = judge_used_servers(options, seen, out);
  if (up_to < LbStage::drain) return;
  if (seen.follows_key)
    out.push_back(
        {unknown,
         "health checks: cannot tell, because nginx does not ask Syncline by default, and so "
         "ignores drain and readiness; balancer.md in the manual says which sites need more"});
  else if (is_used)
    judge_drain(options, seen, out);
}

bool lb_check::skips_member(const LbCheckOptions& options, const LbRotation& seen) {
  return options.member && seen.gets.others.empty() && !seen.may_hash_address &&
         std::ranges::count(unused_servers(options, seen.gets), options.member->status.node) > 0;
}

bool lb_check::may_miss_servers(const LbCheckOptions& options, const LbObservation& seen) {
  return options.member && !ready_web_peers(options).empty() && !seen.rotation.follows_key &&
         seen.rotation.gets.nodes.size() < 2 && seen.readers.size() < 2;
}

}  // namespace syncline
