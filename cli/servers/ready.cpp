#include "cli/ask.h"
#include "cli/commands.h"
#include "cli/output.h"

namespace syncline {
namespace {

std::string render_ready(const ReadyReply& r) {
  return (r.ready ? "" : "NOT READY: ") + printable(state_text(state_name(r.state), r.reason)) +
         "\n";
}

int check_ready(const Context& context) {
  const auto reply = ask(context.home, ReadyRequest{});
  if (!reply) return failed(reply.error());
  tell(context, *reply, render_ready(*reply));
  return reply->ready ? kDone : kFailed;
}

}  // namespace

void add_ready_command(Command above) {
  Command command =
      above.add("ready", "exit 0 if this server should get visitors, else 1").with_json();
  command.runs(check_ready);
}

// `resume` and `bootstrap` have done their work even if the node must still catch up.
void add_resume_command(Command above) {
  Command command =
      above.add("resume", "put this server back into service after drain").with_json();
  command.runs(
      [](const Context& context) { return ask_and_tell(context, ResumeRequest{}, render_ready); });
}

void add_bootstrap_command(Command above) {
  const auto run = [](const Context& context) {
    return ask_and_tell(context, BootstrapRequest{}, render_ready);
  };
  const char* help =
      "start the cluster with this server's files, if no other server is fully synced";
  above.add("bootstrap", help).with_json().runs(run);
  above.add("begin", help).with_json().old_name().runs(run);
}

}  // namespace syncline
