#include "cli/commands.h"
#include "cli/output.h"
#include "cli/recover/run_rewind.h"

namespace syncline {

void add_restore_command(Command above) {
  Command command =
      above.add("restore", "bring back an earlier version of a path, on all servers").with_json();
  auto& request = command.values<RewindRequest>();
  request.action = RewindRequest::Action::restore;
  command.option("--folder", request.folder, kFolderHelp);
  command.option("PATH", request.path, kPathHelp).required();
  Option version = command.option("--version", request.version, "an id from `syncline history`");
  version.excludes(command.time("--at", request.to));
  command.option("--as", request.as, "restore to this path instead");
  command.flag("--dry-run", request.dry_run, kDryRunHelp);
  command.runs([&request](const Context& context) {
    if (request.version.empty() && request.to.ms == 0)
      return usage_error("--at or --version is required");
    return exit_status(run_rewind(context, {.request = request, .yes = true}));
  });
}

}  // namespace syncline
