#include "cli/commands.h"
#include "cli/output.h"
#include "cli/recover/run_rewind.h"

namespace syncline {

void add_undelete_command(Command above) {
  Command command = above.add("undelete", "bring back deleted files, on all servers").with_json();
  auto& request = command.values<RewindRequest>();
  request.action = RewindRequest::Action::undelete;
  command.option("--folder", request.folder, kFolderHelp);
  command.option("PATTERN", request.path, kPatternHelp).required();
  command.flag("--dry-run", request.dry_run, kDryRunHelp);
  command.runs([&request](const Context& context) {
    return exit_status(run_rewind(context, {.request = request, .yes = true}));
  });
}

}  // namespace syncline
