#include <fmt/format.h>

#include <sstream>

#include "cli/commands.h"
#include "cli/output.h"
#include "cli/progress.h"

namespace syncline {
namespace {

std::string render_hook_outcome(const HookOutcome& hook) {
  std::string out =
      printable(
          fmt::format("{}: {}, run as {}, has {}", hook.name, hook.program, hook.user,
                      hook.failure.empty() ? "exited with status 0" : "failed: " + hook.failure)) +
      '\n';
  std::istringstream errors(hook.errors);
  for (std::string line; std::getline(errors, line);) out += "  " + printable(line) + '\n';
  return hook.problem.empty() ? out : out + "! " + printable(hook.problem) + '\n';
}

int test_hooks(const Context& context, const HookTestRequest& request) {
  const auto reply = [&] {
    const ProgressDisplay progress(context, "running the hooks");
    return ask(context.home, request, kAnswerMs + limits::hook_test_seconds * 1000);
  }();
  if (!reply) return failed(reply.error());
  std::string text;
  bool has_failed = false;
  for (const HookOutcome& hook : reply->hooks) {
    text += render_hook_outcome(hook);
    has_failed |= !hook.failure.empty();
  }
  // A mail server may accept a message, and then drop it.
  if (!has_failed)
    return tell(context, *reply, text + "if a hook sends alerts, check that one has arrived\n");
  tell(context, *reply, text);
  return failed({Error::Code::refused,
                 "a hook has failed; if you change config.toml, run `syncline restart` before you "
                 "test again"});
}

}  // namespace

void add_hook_command(Command above) {
  Command hook = above.add_group("hook", "test the programs that are called for events and alerts");
  Command test =
      hook.add("test", "send a test event to the hooks, and show the outcome").with_json();
  auto& request = test.values<HookTestRequest>();
  test.option("NAME", request.name, "only the section [hooks.NAME]; `hook` stands for [hook]");
  test.runs([&request](const Context& context) { return test_hooks(context, request); });
}

}  // namespace syncline
