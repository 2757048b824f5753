#include <fmt/format.h>
#include <fmt/ranges.h>

#include "cli/ask.h"
#include "cli/commands.h"
#include "cli/output.h"
#include "cli/recover/losses.h"
#include "cli/servers/members.h"
#include "protocol/limits.h"
#include "protocol/text/plural.h"
#include "protocol/text/text.h"

namespace syncline {
namespace {

std::string render_drained(const DrainReply& drain) {
  const bool left = drain.state == NodeState::stopped;
  const std::string head = fmt::format("{}; {} files are on", left ? "left the cluster" : "drained",
                                       drain.left_out.empty() ? "all" : "the other");
  std::string left_out;
  for (const std::string& path : drain.left_out)
    left_out += "may exist only on this server: " + printable(path) + '\n';
  return left_out + cut_list_line(drain.left_out.size()) + name_line(head.c_str(), drain.have) +
         name_line("may be missing files", drain.lacking) +
         name_line("out of service", drain.absent);
}

std::string why_folders_wait(const std::vector<std::string>& folders) {
  std::vector<std::string> commands;
  commands.reserve(folders.size());
  for (const std::string& name : folders)
    commands.push_back(fmt::format("`syncline folder pause {}`", shell_word(name)));
  return fmt::format(
      "the drain waits for the folder {}, which no other server has confirmed; `syncline status` "
      "shows whether a folder is stopped, paused or behind somewhere; to go on without that "
      "confirmation, run {} here, and repeat this command",
      fmt::join(folders, ", "), fmt::join(commands, " and "));
}

std::string why_not_drained(const DrainReply& reply) {
  if (!reply.waiting_folders.empty()) return why_folders_wait(reply.waiting_folders);
  std::string why = reply.lacking.empty()
                        ? "no other server is connected"
                        : fmt::format("files are still missing on {}, or it is leaving too",
                                      fmt::join(reply.lacking, ", "));
  if (!reply.have.empty())
    why = fmt::format("{} may not have the latest changes", fmt::join(reply.have, ", "));
  if (!reply.absent.empty())
    why += fmt::format("; out of service: {}", fmt::join(reply.absent, ", "));
  return why;
}

int tell_drained(const Context& context, const Result<DrainReply>& answer) {
  if (!answer) return failed(answer.error());
  const DrainReply& reply = *answer;
  if (context.json) print(json_text(reply) + "\n");
  if (reply.done) {
    if (!context.json) print(render_drained(reply));
    return kDone;
  }
  if (reply.state == NodeState::stopped) {
    fmt::print(stderr,
               "syncline: timed out: this server has left, but no other server has learned of it "
               "yet; keep it running until one has\n");
    return kTimedOut;
  }
  fmt::print(stderr,
             "syncline: timed out: {}; the server keeps draining until you run `syncline resume`\n",
             printable(why_not_drained(reply)));
  return kTimedOut;
}

// Returns a line for each folder whose latest changes cannot reach another server.
std::string unsent_folders(const StatusReply& status) {
  std::string lines;
  for (const FolderStatus& f : status.folders) {
    if (f.state == FolderState::paused)
      lines += fmt::format("The folder {} is paused, so some of its files may exist only here.\n",
                           printable(f.name));
    else if (f.unpublished > 0)
      lines += fmt::format("The folder {} is receive-only, and has {} that no other server has.\n",
                           printable(f.name), counted(f.unpublished, "change"));
  }
  return lines;
}

// The question comes first, because a server that has begun to leave is out of service.
int run_leave(const Context& context, LeaveRequest request) {
  const auto status = ask(context.home, StatusRequest{});
  if (!status) return failed(status.error());
  if (const std::string unsent = unsent_folders(*status);
      !unsent.empty() && !request.abandons_changes) {
    announce(context, unsent);
    if (const Status meant = confirm("Leave the cluster all the same?"); !meant)
      return failed(meant.error());
    request.abandons_changes = true;
  }
  const auto reply = ask(context.home, request);
  const int exit_code = tell_drained(context, reply);
  if (reply && reply->state == NodeState::stopped && !context.json) warn_of_balancer("this server");
  return exit_code;
}

}  // namespace

void add_drain_command(Command above) {
  Command command =
      above.add("drain", "take this server out of service, once another server has all its files")
          .with_json();
  auto& request = command.values<DrainRequest>();
  command.duration("--timeout", request.timeout_ms, "1m", limits::wait_timeout_ms,
                   "how long to wait; the server keeps draining afterwards");
  auto& for_shutdown = command.values<bool>();
  command.flag("--for-shutdown", for_shutdown,
               "only hand the users over, and stay out of service until Syncline restarts");
  command.runs([&request, &for_shutdown](const Context& context) {
    if (!for_shutdown) return tell_drained(context, ask(context.home, request));
    const auto done = ask(context.home, HandOverRequest{}, kAnswerMs + request.timeout_ms);
    if (!done) return failed(done.error());
    return tell(context, *done, "out of service until Syncline restarts\n");
  });
}

void add_leave_command(Command above) {
  Command command =
      above
          .add("leave",
               "remove this server from the cluster, once another server has all its files")
          .with_json();
  auto& request = command.values<LeaveRequest>();
  command.duration(
      "--timeout", request.timeout_ms, "1m", limits::wait_timeout_ms,
      "how long to wait; after a timeout the server stays in the cluster, out of service");
  command.flag("--yes", request.abandons_changes,
               "do not ask if a folder is paused, or has changes that it does not send");
  command.runs([&request](const Context& context) { return run_leave(context, request); });
}

}  // namespace syncline
