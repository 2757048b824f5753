#include "cli/commands.h"
#include "cli/follow.h"
#include "cli/recover/run_rewind.h"

namespace syncline {

static std::string render_approval(const ApproveReply& reply) {
  std::string out = order_line(reply.absent);
  for (const std::string& name : reply.archives)
    out += printable("the archive " + name) +
           " still keeps these versions; if it runs out of disk space, it raises an alarm of its "
           "own\n";
  return out;
}

void add_approve_command(Command above) {
  Command command = above.add("approve", "accept a mass change, and end its alarm").with_json();
  auto& request = command.values<ApproveRequest>();
  command.option("--folder", request.folder, kFolderHelp);
  command.option("--server", request.server, "the server that made the change");
  command.runs([&request](const Context& context) {
    const auto reply = ask(context.home, request);
    return reply ? tell_verdict(context, *reply, render_approval(*reply)) : failed(reply.error());
  });
}

void add_reject_command(Command above) {
  Command command = above.add("reject", "undo a mass change, and end its alarm").with_json();
  auto& options = command.values<RewindOptions>();
  RewindRequest& request = options.request;
  request.action = RewindRequest::Action::reject;
  command.option("--folder", request.folder, kFolderHelp);
  command.flag("--remove-new", request.remove_new,
               "also remove the files that this server has added");
  command.option("--server", request.server, "the server that made the change");
  command.flag("--dry-run", request.dry_run, kDryRunHelp);
  command.flag("--yes", options.yes, "do not ask for confirmation");
  command.runs([&options](const Context& context) { return run_rewind(context, options); });
}

}  // namespace syncline
