#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <set>

#include "cli/commands.h"
#include "cli/output.h"
#include "cli/process.h"
#include "cli/recover/deletions.h"
#include "cli/recover/rewind_report.h"
#include "cli/recover/rewind_verification.h"
#include "cli/recover/selection.h"
#include "protocol/control/rewind_change.h"
#include "protocol/text/local_time.h"
#include "protocol/text/native_path.h"

namespace syncline {
namespace {

struct RestoreOptions {
  RewindRequest request;  // without its path
  std::vector<std::string> paths;
  DeletionFilter deletions;  // counts if it has a start
  bool yes = false;
};

// The sum of the replies for all arguments.
class RestoreTotal {
 public:
  void add(const RewindReply& one) {
    sum_.run = one.run;
    sum_.dry_run = one.dry_run;
    sum_.done = true;
    sum_.restored += one.restored;
    sum_.reverted += one.reverted;
    sum_.kept += one.kept;
    sum_.directories += one.directories;
    sum_.failed += one.failed;
    sum_.failures.insert(sum_.failures.end(), one.failures.begin(), one.failures.end());
    sum_.unverified += one.unverified;
    sum_.unverified_paths.insert(sum_.unverified_paths.end(), one.unverified_paths.begin(),
                                 one.unverified_paths.end());
    for (const RewindReply::Line& line : one.changes) add_change(line);
    for (const std::string& server : one.absent)
      if (std::ranges::count(sum_.absent, server) == 0) sum_.absent.push_back(server);
    for (const RewindReply::SpaceEstimate& space : one.space) add_estimate(space);
  }
  const RewindReply& sum() const { return sum_; }

 private:
  // In a dry run, two arguments may select the same file.
  void add_change(const RewindReply::Line& line) {
    if (!sum_.dry_run || listed_.insert(line.path).second) return sum_.changes.push_back(line);
    --(line.what == kChangeRestored ? sum_.restored : sum_.reverted);
  }
  void add_estimate(const RewindReply::SpaceEstimate& space) {
    const auto known =
        std::ranges::find(sum_.space, space.server, &RewindReply::SpaceEstimate::server);
    if (known == sum_.space.end()) return sum_.space.push_back(space);
    known->needed_bytes += space.needed_bytes;
    known->replaced_bytes += space.replaced_bytes;
  }

  RewindReply sum_;
  std::set<std::string> listed_;
};

Result<std::vector<Selection>> select_argument(const Context& context, const RewindRequest& request,
                                               const DeletionFilter& deletions) {
  if (deletions.from.ms != 0) return select_deletions(context, request, deletions);
  return select_for_restore(context, request).map([](Selection one) { return std::vector{one}; });
}

// Replaces an absolute path by the one that it leads to now, so that the site cannot redirect it
// between the question and the restore. Returns whether it has led to a folder's root by a detour.
Result<bool> pin_absolute_path(TypedPaths& typed, RewindRequest& request) {
  if (!is_absolute_path(request.path)) return false;
  std::string folder = request.folder, path = request.path;
  const auto target = typed.pin(folder, path);
  const bool may_be_pattern =
      request.action == RewindRequest::Action::undelete || has_wildcards(request.path);
  if (!target && target.error().code == Error::Code::not_found && may_be_pattern) {
    request.path.insert(0, ".");  // "/*.jpg" is an anchored pattern, and must not become a path
    return false;
  }
  if (!target) return tl::unexpected(target.error());
  std::error_code error;
  const LocateReply real{target->folder,
                         std::filesystem::canonical(target->root, error).generic_string(), ""};
  const std::string normal = absolute_path(request.path);
  const bool is_detour = target->path.empty() && !names_whole_folder(normal, *target) &&
                         !names_whole_folder(normal, real);
  const bool has_slash = !target->path.empty() && request.path.ends_with('/');
  request.path = target->root + '/' + target->path + (has_slash ? "/" : "");
  return is_detour;
}

Result<std::vector<Selection>> select_typed(const Context& context, TypedPaths& typed,
                                            RewindRequest request, const DeletionFilter& filter) {
  const auto is_detour = typed.resolve_pattern(request.path)
                             .and_then([&] { return typed.resolve_copy(request.as); })
                             .and_then([&] { return pin_absolute_path(typed, request); });
  if (!is_detour) return tl::unexpected(is_detour.error());
  auto selections = select_argument(context, request, filter);
  if (selections && *is_detour) {
    for (Selection& each : *selections) each.surplus = "a symlink has led to the whole folder";
  }
  return selections;
}

// An earlier argument may bring back all that a later one selects, as in `restore d d/a.jpg`. So
// what each selects is found out before the first one changes anything.
std::vector<Selection> select_all(const Context& context, const RestoreOptions& options,
                                  int& status) {
  TypedPaths typed(context, options.request.folder);
  std::vector<Selection> usable;
  for (const std::string& path : options.paths) {
    RewindRequest request = options.request;
    request.path = path;
    const auto selection = select_typed(context, typed, request, options.deletions);
    if (selection)
      usable.insert(usable.end(), selection->begin(), selection->end());
    else
      status = failed(selection.error());
  }
  return usable;
}

Status confirm_surplus(const Context& context, const std::vector<Selection>& selections) {
  RestoreTotal total;
  std::string reasons;
  for (const Selection& each : selections) {
    if (each.surplus.empty()) continue;
    total.add(each.trial);
    reasons +=
        fmt::format("{} ({}): {}\n", printable(each.request.path),
                    target_text(each.trial.folder, each.trial.path), printable(each.surplus));
  }
  if (reasons.empty()) return {};
  tell(context, total.sum(), render_rewind(total.sum(), true) + reasons);
  return confirm("Apply these changes on all servers?");
}

Status restore_one(const Context& context, const RewindRequest& request, RestoreTotal& total) {
  auto reply = follow_rewind(context, request);
  const bool undeletes = request.action == RewindRequest::Action::undelete;
  if (!reply) {
    const bool is_back =
        undeletes && total.sum().done && reply.error().code == Error::Code::not_found;
    return is_back ? Status{} : tl::unexpected(reply.error());
  }
  reply->unverified = 0;  // an ignored path that was asked for is a failure already
  reply->unverified_paths.clear();
  const bool has_time = !undeletes && request.to.ms != 0;
  Status checked = has_time ? report_unknown_past(context, request, *reply) : Status{};
  if (checked && !request.dry_run) checked = report_missing_files(context, *reply);
  total.add(*reply);
  return checked;
}

// Goes on after an argument that fails, as cp does.
int run_restore(const Context& context, RestoreOptions options) {
  RewindRequest& request = options.request;
  const bool names_version = !request.version.empty() || request.to.ms != 0;
  if (!request.as.empty() && !names_version) return usage_error("--as needs --at or --version");
  if (options.paths.size() > 1 && !(request.version.empty() && request.as.empty()))
    return usage_error("--version and --as take one path");
  request.action = names_version ? RewindRequest::Action::restore : RewindRequest::Action::undelete;
  request.all = request.dry_run;
  if (!context.json && request.dry_run && request.to.ms != 0)
    print("as it was at " + exact_local_time(request.to) + ":\n");
  int status = kDone;
  const std::vector<Selection> selections = select_all(context, options, status);
  if (!options.yes && !request.dry_run) {
    if (const Status meant = confirm_surplus(context, selections); !meant)
      return failed(meant.error());
  }
  RestoreTotal planned, total;
  for (const Selection& each : selections) planned.add(each.trial);
  if (!request.dry_run) announce_rewind(context, planned.sum());
  std::string omitted;
  for (const Selection& each : selections) {
    if (const Status done = restore_one(context, each.request, total); !done)
      status = failed(done.error());
    omitted += each.omitted;
  }
  const RewindReply& sum = total.sum();
  if (!sum.done) return status;
  tell(context, sum, render_rewind(sum, request.all) + omitted);
  if (const Status all = check_all_restored(sum); !all) return failed(all.error());
  return status;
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
  const Option from = command.time("--deleted-from", options.deletions.from).excludes(at);
  command.time("--deleted-until", options.deletions.until).needs(from);
  command
      .option("--deleted-on", options.deletions.server, "restore only what this server has deleted")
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
