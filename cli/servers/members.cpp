#include "cli/servers/members.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "cli/commands.h"
#include "cli/output.h"
#include "cli/table.h"

namespace syncline {

bool is_former_member(const MembersReply& reply) {
  return std::ranges::any_of(reply.members, [](const MemberStatus& m) {
    return m.self && (m.state == "left" || m.state == "evicted");
  });
}

void warn_of_balancer(const std::string& server) {
  fmt::print(stderr,
             "! The load balancer must send no more requests to {}, because new uploads would stay "
             "only there.\n",
             printable(server));
}

std::string render_members(const MembersReply& reply) {
  const char* unconnected = is_former_member(reply) ? "none" : "DOWN";
  Table table({{"member", kLeft},
               {"state", kLeft},
               {"connection", kLeft},
               {"addresses", kLeft},
               {"admitted by", kLeft},
               {"id", kLeft}});
  for (const MemberStatus& m : reply.members)
    table.row({m.name,
               m.state + (m.ephemeral ? ", ephemeral" : "") + (m.archive ? ", archive" : ""),
               m.self     ? "this server"
               : m.linked ? "up"
                          : unconnected,
               fmt::format("{}", fmt::join(m.addresses, " ")),
               m.admitted_by.empty() ? "(founder)" : m.admitted_by, to_hex(m.id).substr(0, 16)});
  return table.text();
}

void add_members_command(Command above) {
  Command command = above.add("members", "list the servers of the cluster").with_json();
  command.runs([](const Context& context) {
    return ask_and_tell(context, MembersRequest{}, render_members);
  });
}

}  // namespace syncline
