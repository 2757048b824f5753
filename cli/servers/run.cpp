#include "cli/commands.h"
#include "cli/output.h"
#include "cli/system.h"

namespace syncline {

void add_run_command(Command above) {
  Command command = above.add(
      "run", "run Syncline in the foreground; with SYNCLINE_KEY_FILE, it joins a cluster first");
  command.runs([](const Context& context) {
    return failed(become_synclined({"run", "--home=" + context.home}));
  });
}

}  // namespace syncline
