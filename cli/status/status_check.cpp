#include "cli/status/status_check.h"

#include <fmt/format.h>

#include <algorithm>

#include "cli/ask.h"
#include "cli/exit_status.h"
#include "protocol/text/text.h"

namespace syncline {
namespace {

CheckResult check_result(int exit_status, const std::string& text) {
  constexpr const char* kNames[] = {"OK", "WARNING", "CRITICAL", "UNKNOWN"};
  std::string line = printable(text);
  // Nagios reads performance data after a bar, and the site's users choose the names of files.
  std::ranges::replace(line, '|', '?');
  return {exit_status, fmt::format("SYNCLINE {} - {}\n", kNames[exit_status], line)};
}

std::string problem_on(const StatusReply& s, const std::string& server, const ProblemStatus& p) {
  std::string text = "on " + server;
  for (const std::string& part : {s.folders.size() > 1 ? p.folder : "", p.path, p.problem})
    if (!part.empty()) text += ": " + part;
  return text;
}

std::string own_state(const StatusReply& s) {
  return fmt::format("{} is {}", s.node, state_text(state_name(s.state), s.reason));
}

// Returns "" if nothing is critical.
std::string critical_cause(const StatusReply& s) {
  if (s.state == NodeState::stopped || s.state == NodeState::paused ||
      s.state == NodeState::cut_off)
    return own_state(s);
  if (!s.healthy) return fmt::format("{} is unhealthy: {}", s.node, s.unhealthy);
  for (const ProblemStatus& p : s.problems)
    if (traits_of(p.kind).severity == Severity::bad) return problem_on(s, s.node, p);
  return "";
}

// Returns "" if all is well.
std::string warning_cause(const StatusReply& s) {
  if (s.state != NodeState::ready) return own_state(s);
  for (const PeerStatus& peer : s.peers)
    if (!peer.ready) return fmt::format("{} is {}", peer.name, state_text(peer.state, peer.reason));
  if (!s.problems.empty()) return problem_on(s, s.node, s.problems.front());
  for (const PeerStatus& peer : s.peers)
    if (!peer.problems.empty()) return problem_on(s, peer.name, peer.problems.front());
  // With --folder, the listed problems may all have been those of other folders.
  const auto has_problems = [](const PeerStatus& peer) { return peer.problem_count > 0; };
  if (s.totals.problems > 0 || std::ranges::any_of(s.peers, has_problems))
    return "see: syncline status";
  return s.totals.conflicts > s.totals.old_conflicts ? "see: syncline conflicts" : "";
}

}  // namespace

Result<StatusReply> only_folder(StatusReply s, const std::string& folder) {
  std::erase_if(s.folders, [&](const FolderStatus& f) { return f.name != folder; });
  if (s.folders.empty())
    return fail(Error::Code::not_found,
                "this server has no folder named " + folder + "; see: syncline folder list");
  const auto is_of_another = [&](const auto& item) {
    return !item.folder.empty() && item.folder != folder;
  };
  const auto drop_problems = [&](std::vector<ProblemStatus>& problems, std::uint64_t& count) {
    count -= std::min<std::uint64_t>(count, std::erase_if(problems, is_of_another));
  };
  s.elsewhere.clear();
  std::erase_if(s.peers, [&](const PeerStatus& peer) {
    return std::ranges::count(peer.declined, folder) > 0;
  });
  std::erase_if(s.transfers, is_of_another);
  drop_problems(s.problems, s.totals.problems);
  for (PeerStatus& peer : s.peers) drop_problems(peer.problems, peer.problem_count);
  const FolderStatus& kept = s.folders.front();
  s.totals.files = kept.files;
  s.totals.bytes = kept.bytes;
  s.totals.conflicts = kept.conflicts;
  s.totals.old_conflicts = kept.old_conflicts;
  s.totals.pending = kept.pending;
  s.summary = summary_of(s);
  return s;
}

Result<StatusReply> ask_status(const std::string& home, const std::string& folder) {
  auto status = ask(home, StatusRequest{});
  if (!status || folder.empty()) return status;
  const auto own = ask(home, ReadyRequest{{folder}});
  if (!own) return std::unexpected(own.error());
  status->ready = own->ready;
  status->state = own->state;
  status->reason = own->reason;
  status->healthy = own->healthy;
  status->unhealthy = own->unhealthy;
  return only_folder(*std::move(status), folder);
}

CheckResult judge_status(const Result<StatusReply>& status) {
  if (!status) {
    const Error& error = status.error();
    const bool is_wrongly_called = error.cause == Error::Cause::permission ||
                                   error.code == Error::Code::not_found ||
                                   error.code == Error::Code::invalid;
    return check_result(is_wrongly_called ? kCheckUnknown : kCheckCritical, error.message);
  }
  const std::string summary = summary_of(*status);
  if (const std::string cause = critical_cause(*status); !cause.empty())
    return check_result(kCheckCritical, summary + "; " + cause);
  if (const std::string cause = warning_cause(*status); !cause.empty())
    return check_result(kCheckWarning, summary + "; " + cause);
  return check_result(kCheckOk, summary);
}

}  // namespace syncline
