#include "node/server/public_view.h"

#include <fmt/format.h>

#include <algorithm>

#include "protocol/ignore.h"
#include "protocol/path_reason.h"

namespace syncline {
namespace {

constexpr std::string_view kWhereDetailsAre = "for details, send the token or run: syncline status";

void withhold(std::string& message) {
  if (!message.empty() && message != kNoSpaceForIndex) message = kWhereDetailsAre;
}

// The reasons for these states name only servers and numbers. Those for `stopped` and `paused`
// quote errors of the disk. A peer of a later release may have further states.
bool has_public_reason(std::string_view state) {
  constexpr std::string_view kStates[] = {"starting", "scanning", "catching up", "cut off",
                                          "draining", "drained",  "down"};
  return std::ranges::count(kStates, state) > 0;
}

// For StatusReply and ReadyReply.
void withhold_node_reasons(auto& node) {
  if (!has_public_reason(state_name(node.state))) withhold(node.reason);
  withhold(node.unhealthy);
}

void withhold_problems(std::vector<ProblemStatus>& problems) {
  for (ProblemStatus& each : problems) {
    each.path.clear();
    // That stop ends by itself, so the usual advice for a stopped folder would mislead.
    if (each.problem.starts_with(kNoSpaceForIndex))
      each.problem = kNoSpaceForIndex;
    else
      each.problem = with_folder_in_advice(std::string(traits_of(each.kind).advice), each.folder);
  }
}

void withhold_status(StatusReply& status) {
  withhold_node_reasons(status);
  withhold_problems(status.problems);
  for (PeerStatus& peer : status.peers) {
    if (!has_public_reason(peer.state)) withhold(peer.reason);
    withhold_problems(peer.problems);
  }
  for (FolderStatus& folder : status.folders) {
    folder.path.clear();
    folder.held.clear();
    if (!has_public_reason(state_name(folder.state))) withhold(folder.reason);
  }
  for (TransferStatus& transfer : status.transfers) transfer.path.clear();
  withhold(status.barriers.last_failure);
  withhold(status.barriers.last_delay);
}

bool is_path_reason_text(std::string_view text) {
  for (auto reason = 0U; reason <= static_cast<unsigned>(PathReason::entries_behind); ++reason) {
    if (text_of(static_cast<PathReason>(reason)).text == text) return true;
  }
  return false;
}

// Keeps the start of "SERVER: FIXED TEXT (DETAIL)", which open_reasons() makes.
void withhold_wait_reason(std::string& line) {
  const std::string start = line.substr(0, line.find(" ("));
  const std::size_t colon = start.find(": ");
  if (colon != std::string::npos && is_path_reason_text(start.substr(colon + 2)))
    line = start;
  else
    withhold(line);
}

std::string public_text_of(const Error& error) {
  // An application must tell this refusal from the others, because no retry can cure it.
  const std::string is_ignored = fmt::format("is ignored by {}", kIgnoreFile);
  if (error.code == Error::Code::refused && error.message.ends_with(": " + is_ignored))
    return "the path " + is_ignored;
  switch (error.code) {
    case Error::Code::not_found:
      return "this server has no such folder or path";
    case Error::Code::invalid:
      return "the folder or path is not valid";
    case Error::Code::refused:
      return "this server cannot confirm the request, for example because a path is not synced";
    case Error::Code::busy:
    case Error::Code::full:
      return "this server cannot take the request now, so try again";
    default:
      return "the request has failed";
  }
}

}  // namespace

Result<ControlReply> public_view(Result<ControlReply> answer) {
  if (!answer) {
    const Error& error = answer.error();
    return fail(error.code, fmt::format("{}; {}", public_text_of(error), kWhereDetailsAre));
  }
  if (auto* status = std::get_if<StatusReply>(&*answer))
    withhold_status(*status);
  else if (auto* ready = std::get_if<ReadyReply>(&*answer))
    withhold_node_reasons(*ready);
  else if (auto* wait = std::get_if<WaitReply>(&*answer))
    std::ranges::for_each(wait->reasons, withhold_wait_reason);
  else if (auto* drain = std::get_if<DrainReply>(&*answer))
    drain->left_out.clear();
  else
    return fail(Error::Code::refused, "this request needs the token from the file http-token");
  return answer;
}

}  // namespace syncline
