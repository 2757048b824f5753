#include "cli/commands.h"
#include "cli/output.h"
#include "cli/system.h"

namespace syncline {

void add_run_command(Command above) {
  Command command =
      above.add("run", "run Syncline in the foreground; SYNCLINE_KEY_FILE makes it join");
  command.runs([](const Context& context) {
    return failed(become_synclined({"run", "--home=" + context.home}));
  });
}

}  // namespace syncline
