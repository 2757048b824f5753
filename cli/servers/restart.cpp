#include "cli/commands.h"
#include "cli/output.h"
#include "cli/process.h"
#include "cli/service.h"
#include "cli/setup/setup.h"

namespace syncline {
namespace {

// Checks config.toml, gives the service the capabilities that a hook needs, and restarts the
// service.
int restart_node(const std::string& home) {
  if (!service_manages(home))
    return failed({Error::Code::refused,
                   "no system service manages " + home + "; stop Syncline and run it again"});
  const auto needs = run_process({synclined_program(), "needs", "--home=" + home});
  if (!needs) return failed(needs.error());
  if (needs->status != 0) return needs->status;  // synclined has said why
  const bool has_hook = !needs->output.starts_with('\0');
  const auto status = allow_service_hook(home, has_hook).and_then(start_service).and_then([&] {
    return await_first_sync(home);
  });
  return status ? kDone : failed(status.error());
}

}  // namespace

void add_restart_command(Command above) {
  Command command =
      above.add("restart", "restart the service, for example after you have changed config.toml");
  command.runs([](const Context& context) { return restart_node(context.home); });
}

}  // namespace syncline
