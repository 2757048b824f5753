#include <fmt/format.h>

#include "cli/commands.h"
#include "cli/output.h"

namespace syncline {
namespace {

std::string render_address(const AddressReply& reply) {
  const std::string text =
      reply.linked
          ? fmt::format("{} is already connected, at {}", reply.name, reply.address)
          : fmt::format("connecting to {} at {}; see: syncline status", reply.name, reply.address);
  return printable(text) + "\n";
}

}  // namespace

void add_address_command(Command above) {
  Command command =
      above.add("address", "tell this server the new address of another server").with_json();
  auto& request = command.values<AddressRequest>();
  command.option("NODE", request.node, "the other server's name, or the first digits of its ID")
      .required();
  command.option("HOST", request.address, "its new IP address or host name, optionally with :PORT")
      .required();
  command.runs([&request](const Context& context) {
    return ask_and_tell(context, request, render_address);
  });
}

}  // namespace syncline
