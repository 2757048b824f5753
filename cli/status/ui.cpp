#include <fmt/format.h>

#include "cli/commands.h"
#include "cli/output.h"
#include "cli/system.h"
#include "protocol/address.h"
#include "protocol/text/local_time.h"

namespace syncline {
namespace {

// On a terminal it also says how to get to the page.
std::string render_page_address(const UiReply& page) {
  if (!writes_to_terminal()) return printable(page.url) + "\n";
  std::string text = fmt::format(
      "Open this address in a browser, and keep it secret. It works until {}, or until Syncline "
      "restarts.\n"
      "  {}\n",
      local_time(page.expires), printable(page.url));
  const std::size_t start = page.url.find('/') + 2;
  const auto address = parse_address(page.url.substr(start, page.url.rfind('/') - start));
  if (address && address->is_loopback())
    text += fmt::format(
        "To open it on another computer, first run this on that computer:\n"
        "  ssh -N -L {}:{} THIS-SERVER\n",
        address->port, address->text());
  else
    text +=
        "This address is not on loopback, so the token would cross the network unencrypted. Open\n"
        "it only on this server.\n";
  return text;
}

}  // namespace

void add_ui_command(Command above) {
  Command command =
      above.add("ui", "print the address of the web page, with an access token").with_json();
  command.runs([](const Context& context) {
    return ask_and_tell(context, UiRequest{}, render_page_address);
  });
}

}  // namespace syncline
