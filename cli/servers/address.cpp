#include <fmt/format.h>

#include "cli/commands.h"
#include "cli/output.h"

namespace syncline {
namespace {

std::string render_address(const AddressReply& reply) {
  const std::string text =
      reply.linked
          ? fmt::format("{} is linked already, at {}", reply.name, reply.address)
          : fmt::format("dialing {} at {}; see: syncline status", reply.name, reply.address);
  return printable(text) + "\n";
}

}  // namespace

void add_address_command(Command above) {
  Command command = above.add("address", "tell this server where another one is now").with_json();
  auto& request = command.values<AddressRequest>();
  command.option("NODE", request.node, "its name, or the start of its id").required();
  command.option("HOST", request.address, "its address or host name, perhaps with :PORT")
      .required();
  command.runs([&request](const Context& context) {
    return ask_and_tell(context, request, render_address);
  });
}

}  // namespace syncline
