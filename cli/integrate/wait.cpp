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
};

std::string render_confirmed(const WaitReply& wait) {
  return name_line("confirmed by", wait.have) + name_line("not confirmed yet", wait.lacking) +
         name_line("NOT confirmed (down, behind, or not syncing these files)", wait.absent);
}

// A wait without a path has checked only this server's disk, so it must not read like the other.
std::string render_caught_up(const WaitReply& wait) {
  auto others = wait.lacking;
  others.insert(others.end(), wait.absent.begin(), wait.absent.end());
  return name_line("this server has the files written on", wait.have) +
         name_line("it may lack files of", others);
}

int tell_waited(const Context& context, const WaitReply& reply, const WaitOptions& options) {
  if (context.json) print(json_text(reply) + "\n");
  if (reply.done) {
    if (!context.json)
      print(options.request.path.empty() ? render_caught_up(reply) : render_confirmed(reply));
    if (!options.request.strict || (reply.absent.empty() && reply.lacking.empty())) return kDone;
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
  if (options.request.path.empty() && (options.request.durable || options.nodes != "all"))
    return usage_error("--nodes and --durable need a PATH, such as the folder's directory");
  options.request.nodes = parse_wait_for(options.nodes).value_or(WaitFor{});
  options.request.typed = true;
  if (const Status read = TypedPaths(context, options.request.folder).resolve(options.request.path);
      !read)
    return failed(read.error());
  const auto reply = ask(context.home, options.request);
  return reply ? tell_waited(context, *reply, options) : failed(reply.error());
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
  command.flag("--strict", options.request.strict,
               "exit with status 1 unless every server confirms, including those that are down");
  command.flag("--durable", request.durable,
               "also wait until the servers have flushed the file to disk");
  command.duration("--timeout", request.timeout_ms, "5s", limits::wait_timeout_ms,
                   "how long to wait");
  command.option(
      "--folder", request.folder,
      "the folder that PATH is in; without PATH, the only folder that this server waits for");
  command.runs([&options](const Context& context) { return run_wait(context, options); });
}

}  // namespace syncline
