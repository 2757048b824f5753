#include <fmt/format.h>

#include "cli/ask.h"
#include "cli/commands.h"
#include "cli/output.h"
#include "cli/setup/setup.h"
#include "cli/system.h"
#include "protocol/limits.h"

namespace syncline {
namespace {

std::string more_folder_lines(const InviteReply& invite) {
  if (invite.more_folders.empty()) return "";
  return "Then add the cluster's other folders there, before you start the application:\n" +
         folder_add_lines(invite.more_folders);
}

int run_invite(const Context& context, const InviteRequest& request) {
  const auto reply = ask(context.home, request);
  if (!reply) return failed(reply.error());
  // The token alone on standard output, so that it can be piped.
  if (context.json || !writes_to_terminal()) {
    if (!context.json && !reply->more_folders.empty())
      fmt::print(stderr, "Join the new server with this token. {}", more_folder_lines(*reply));
    return tell(context, *reply, printable(reply->token) + "\n");
  }
  const auto status = ask(context.home, StatusRequest{});
  const std::string folder =
      status && !status->folders.empty() ? status->folders.front().path : "FOLDER";
  print(
      fmt::format("Run this command on the new server. Keep it secret, because it admits a server "
                  "to the cluster.\n"
                  "  {}\n",
                  join_command(reply->token, folder)));
  print(more_folder_lines(*reply));
  return kDone;
}

}  // namespace

void add_invite_command(Command above) {
  Command command =
      above.add("invite", "generate the command that lets another server join").with_json();
  auto& request = command.values<InviteRequest>();
  command.option("--uses", request.uses, "how many servers may join with the token")
      .between(1, limits::invite_uses);
  command.duration("--ttl", request.ttl_ms, "1h", limits::invite_ttl_ms,
                   "how long the token is valid");
  command.runs([&request](const Context& context) { return run_invite(context, request); });
}

}  // namespace syncline
