#include "cli/ask.h"
#include "cli/commands.h"
#include "cli/output.h"
#include "protocol/text/text.h"

namespace syncline {
namespace {

std::string render_ready(const ReadyReply& r) {
  return (r.ready ? "" : "NOT READY: ") + printable(state_text(state_name(r.state), r.reason)) +
         "\n";
}

int check_ready(const Context& context, const ReadyRequest& request) {
  const auto reply = ask(context.home, request);
  if (!reply) return failed(reply.error());
  tell(context, *reply, render_ready(*reply));
  return reply->ready ? kDone : kFailed;
}

// The command has done its work if the node must only catch up, but not if it needs another one.
// After `drain --for-shutdown`, it stays drained until it is restarted.
template <class Request>
int put_into_service(const Context& context, const Request& request) {
  const auto reply = ask(context.home, request);
  if (!reply) return failed(reply.error());
  tell(context, *reply, render_ready(*reply));
  const bool stays_out = reply->state == NodeState::stopped || reply->state == NodeState::paused ||
                         reply->state == NodeState::drained;
  return stays_out ? kFailed : kDone;
}

}  // namespace

void add_ready_command(Command above) {
  Command command =
      above
          .add("ready",
               "exit with status 0 if this server is ready for requests, and with 1 otherwise")
          .with_json();
  auto& request = command.values<ReadyRequest>();
  command.repeated("--folder", request.folders, "judge only this folder; may be repeated")
      .value_name("NAME");
  command.runs([&request](const Context& context) { return check_ready(context, request); });
}

void add_resume_command(Command above) {
  Command command =
      above.add("resume", "put this server back into service after `drain`").with_json();
  auto& request = command.values<ResumeRequest>();
  command.flag("--not-a-clone", request.not_a_clone,
               "this server was refused as a clone, but is the real one");
  command.runs([&request](const Context& context) { return put_into_service(context, request); });
}

void add_bootstrap_command(Command above) {
  above
      .add("bootstrap",
           "start the cluster from this server's files, if no other server is fully synced")
      .with_json()
      .runs([](const Context& context) { return put_into_service(context, BootstrapRequest{}); });
}

}  // namespace syncline
