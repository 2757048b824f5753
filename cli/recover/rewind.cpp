#include <utility>

#include "cli/commands.h"
#include "cli/output.h"
#include "cli/recover/run_rewind.h"

namespace syncline {

void add_rewind_command(Command above) {
  Command command =
      above.add("rewind", "return a folder to its state at an earlier time, on all servers")
          .with_json();
  auto& options = command.values<RewindOptions>();
  RewindRequest& request = options.request;
  request.action = RewindRequest::Action::rewind;
  command.option("--folder", request.folder, kFolderHelp);
  command.option("PATH", request.path, kPathHelp).required();
  command.time("--to", request.to).required();
  command.flag("--remove-new", request.remove_new,
               "also remove the files that were added after that time");
  command.flag("--dry-run", request.dry_run, kDryRunHelp);
  command.flag("--yes", options.yes, "do not ask for confirmation");
  command.runs([&options](const Context& context) {
    if (const Status read =
            TypedPaths(context, options.request.folder).resolve(options.request.path);
        !read)
      return failed(read.error());
    options.request.paths = {{std::exchange(options.request.path, {})}};
    return run_rewind(context, options);
  });
}

}  // namespace syncline
