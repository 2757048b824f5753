#include "cli/commands.h"
#include "cli/output.h"
#include "cli/recover/run_rewind.h"

namespace syncline {
namespace {

struct RestoreOptions {
  RewindRequest request;  // without its paths
  std::vector<std::string> paths;
  WallTime deleted_from;
  bool yes = false;
};

int run_restore(const Context& context, RestoreOptions options) {
  RewindRequest& request = options.request;
  const bool names_version = !request.version.empty() || request.to.ms != 0;
  if (!request.as.empty() && !names_version) return usage_error("--as needs --at or --version");
  if (options.paths.size() > 1 && !(request.version.empty() && request.as.empty()))
    return usage_error("--version and --as take one path");
  if (options.paths.size() > RewindRequest::kMaxPaths)
    return usage_error("restore takes up to 10,000 paths; use a pattern, or xargs -n 1000");
  request.action = names_version ? RewindRequest::Action::restore : RewindRequest::Action::undelete;
  if (options.deleted_from.ms != 0) request.to = {options.deleted_from.ms - 1};
  TypedPaths typed(context, request.folder);
  Status resolved = typed.resolve_copy(request.as);
  for (std::string& path : options.paths) {
    if (resolved) resolved = typed.resolve_pattern(path);
    request.paths.push_back({path});
  }
  if (!resolved) return failed(resolved.error());
  return run_rewind(context, {.request = request, .yes = options.yes, .dry_run_can_fail = true});
}

}  // namespace

void add_restore_command(Command above) {
  Command command = above.add("restore", "restore deleted files, or earlier versions with --at");
  auto& options = command.values<RestoreOptions>();
  RewindRequest& request = options.request;
  command.with_json();
  command.option("--folder", request.folder, kFolderHelp);
  command.arguments("PATH", options.paths, "files, directories, or quoted patterns like '*.jpg'")
      .required();
  const Option at = command.time("--at", request.to);
  const Option from =
      command.time("--deleted-from", options.deleted_from, TimeUse::start_of_period).excludes(at);
  command.time("--deleted-until", request.until, TimeUse::end_of_period).needs(from);
  command.option("--deleted-on", request.server, "restore only what this server has deleted")
      .value_name("SERVER")
      .needs(from);
  command
      .option("--version", request.version, "the ID of a version, as shown by `syncline history`")
      .excludes(at)
      .excludes(from);
  command.option("--as", request.as, "restore beside the original under this name, or to this path")
      .value_name("PATH");
  command.flag("--dry-run", request.dry_run, kDryRunHelp);
  command.flag("--yes", options.yes,
               "do not ask for confirmation when PATH selects more than it names");
  command.runs([&options](const Context& context) { return run_restore(context, options); });
}

}  // namespace syncline
