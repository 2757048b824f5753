#include <fmt/format.h>
#include <fmt/ranges.h>

#include "cli/ask.h"
#include "cli/commands.h"
#include "cli/output.h"
#include "cli/recover/losses.h"
#include "cli/servers/members.h"

namespace syncline {
namespace {

int tell_evicted(const Context& context, const EvictReply& reply) {
  print(context.json ? json_text(reply) + "\n"
                     : fmt::format("{} is no longer in the cluster; its files stay on its disk\n",
                                   printable(reply.name)));
  if (context.json) return kDone;
  warn_of_balancer(reply.name);
  if (!reply.open_keys.empty())
    fmt::print(stderr,
               "! It can rejoin with a key that is still valid. To prevent that, run `syncline key "
               "revoke ID` for: {}\n",
               printable(fmt::format("{}", fmt::join(reply.open_keys, " "))));
  if (!reply.awaited.empty())
    print(
        "It wrote the following files, which have not reached this server. If no other server has "
        "them, they\n"
        "are missing until you copy them from its disk:\n");
  for (const std::string& path : reply.awaited) print("  " + printable(path) + "\n");
  print(cut_list_line(reply.awaited.size()));
  if (reply.admitted.empty()) return kDone;
  print(
      "It may have admitted the following servers. Remove any that you do not recognize: syncline "
      "cluster evict ID\n");
  for (const auto& member : reply.admitted)
    print(fmt::format("  {:.16}  {}\n", to_hex(member.id), printable(member.name)));
  return kDone;
}

struct EvictOptions {
  std::string node;
  bool yes = false;
};

int run_evict(const Context& context, const EvictOptions& options) {
  auto reply = ask(context.home, EvictRequest{options.node, !options.yes});
  if (!reply && !options.yes && reply.error().code == Error::Code::busy) {
    announce(context, printable(reply.error().message) + '\n');
    reply = confirm("Remove it from the cluster for good?").and_then([&] {
      return ask(context.home, EvictRequest{options.node});
    });
  }
  return reply ? tell_evicted(context, *reply) : failed(reply.error());
}

}  // namespace

void add_evict_command(Command above) {
  Command command =
      above.add("evict", "permanently remove another server from the cluster, even if it is down")
          .with_json();
  auto& options = command.values<EvictOptions>();
  command.option("NODE", options.node, "the other server's name, or the first digits of its ID")
      .required();
  command.flag("--yes", options.yes, "do not ask for confirmation if that server is connected");
  command.runs([&options](const Context& context) { return run_evict(context, options); });
}

}  // namespace syncline
