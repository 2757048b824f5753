#include <fmt/format.h>
#include <fmt/ranges.h>

#include "cli/ask.h"
#include "cli/output.h"
#include "cli/typed_paths.h"
#include "protocol/limits.h"

namespace syncline {
namespace {

struct WaitOptions {
  WaitRequest request;
  std::string nodes = "all";
  bool strict = false;  // fail unless every member has confirmed
};

std::string render_confirmed(const WaitReply& wait) {
  return name_line("confirmed by", wait.have) + name_line("not confirmed yet", wait.lacking) +
         name_line("NOT confirmed (down, behind, or not syncing these files)", wait.absent);
}

int tell_waited(const Context& context, const WaitReply& reply, bool strict) {
  if (context.json) print(json_text(reply) + "\n");
  if (reply.done) {
    if (!context.json) print(render_confirmed(reply));
    if (!strict || (reply.absent.empty() && reply.lacking.empty())) return kDone;
    auto names = reply.lacking;
    names.insert(names.end(), reply.absent.begin(), reply.absent.end());
    return failed({Error::Code::refused, fmt::format("not confirmed by {}; see: syncline status",
                                                     fmt::join(names, ", "))});
  }
  if (!reply.never.empty())
    return failed(
        {Error::Code::refused,
         fmt::format(
             "this path can never be replicated, because {} cannot store it; see: syncline status",
             fmt::join(reply.never, ", "))});
  std::string why = reply.lacking.empty()
                        ? "too few servers can confirm this"
                        : fmt::format("not confirmed by {}", fmt::join(reply.lacking, ", "));
  if (!reply.have.empty())
    why += fmt::format("; {} ha{} it", fmt::join(reply.have, ", "),
                       reply.have.size() == 1 ? "s" : "ve");
  if (!reply.absent.empty())
    why += fmt::format("; down, behind, or not syncing these files: {}",
                       fmt::join(reply.absent, ", "));
  if (!reply.reasons.empty()) why += fmt::format("; {}", fmt::join(reply.reasons, "; "));
  // Without a server to wait for, the wait has ended at once.
  fmt::print(stderr, "syncline: {}{}\n",
             reply.lacking.empty() && reply.reasons.empty() ? "" : "timed out: ", printable(why));
  return kTimedOut;
}

int run_wait(const Context& context, WaitOptions options) {
  options.request.nodes = parse_wait_for(options.nodes).value_or(WaitFor{});
  options.request.typed = true;
  if (const Status read = TypedPaths(context, options.request.folder).resolve(options.request.path);
      !read)
    return failed(read.error());
  const auto reply = ask(context.home, options.request);
  return reply ? tell_waited(context, *reply, options.strict) : failed(reply.error());
}

std::string check_node_count(const std::string& text) {
  const auto nodes = parse_wait_for(text);
  return nodes ? "" : nodes.error().message;
}

}  // namespace

void add_wait_command(Command above) {
  Command command =
      above.add("wait", "wait until a file has been replicated, or until this server is up to date")
          .with_json();
  auto& options = command.values<WaitOptions>();
  WaitRequest& request = options.request;
  command.option("PATH", request.path,
                 "a file, or a directory with all files below it (default: wait until this server "
                 "has all files)");
  command
      .option("--nodes", options.nodes,
              "how many servers must have the file; `all` means all that are in service")
      .check(check_node_count, "all|majority|N")
      .shows_default();
  command.flag("--strict", options.strict,
               "exit with status 1 unless every server confirms, including those that are down");
  command.flag("--durable", request.durable,
               "also wait until the servers have flushed the file to disk");
  command.duration("--timeout", request.timeout_ms, "5s", limits::wait_timeout_ms,
                   "how long to wait");
  command.option("--folder", request.folder, "the folder that PATH is in");
  command.runs([&options](const Context& context) { return run_wait(context, options); });
}

}  // namespace syncline
