#include <fmt/format.h>

#include <thread>

#include "cli/folders/ignore_review.h"
#include "cli/follow.h"
#include "cli/process.h"
#include "cli/recover/losses.h"
#include "cli/setup/releases.h"
#include "cli/setup/setup.h"
#include "cli/status/status.h"
#include "cli/system.h"
#include "cli/table.h"
#include "cli/typed_paths.h"
#include "protocol/control/replacements.h"
#include "protocol/folder_argument.h"
#include "protocol/preview.h"
#include "protocol/text/plural.h"
#include "protocol/text/text.h"

namespace syncline {
namespace {

std::string held_table(const FolderStatus& f, bool names_folder) {
  Table table({{"held back", kLeft}, {"path", kLeft}});
  for (const HeldStatus& h : f.held)
    table.row({h.here ? "changed here" : "changed elsewhere",
               names_folder ? f.name + '/' + h.path : h.path});
  std::string out = table.text();
  const std::uint64_t all = f.unpublished + f.unapplied;
  if (all > f.held.size()) out += fmt::format("and {} more\n", human_count(all - f.held.size()));
  return out;
}

std::string render_folders(const StatusReply& s) {
  std::string out = render_folder_table(s);
  for (const FolderStatus& f : s.folders)
    if (!f.held.empty()) out += "\n" + held_table(f, s.folders.size() > 1);
  return out;
}

int list_folders(const Context& context) {
  const auto status = ask(context.home, StatusRequest{});
  if (!status) return failed(status.error());
  print(context.json ? folders_json(*status) + "\n" : render_folders(*status));
  return kDone;
}

std::string render_folder(const FolderReply& reply) {
  const std::string line = fmt::format("{}: {}{}\n", printable(reply.name), printable(reply.path),
                                       reply.founded ? "; new to the cluster" : "");
  return reply.note.empty() ? line : line + printable(reply.note) + "\n";
}

std::string render_added(const FolderReply& reply) {
  if (reply.founded) return render_folder(reply);
  return render_folder(reply) +
         "This server is not ready until the folder's files have arrived. To follow the progress, "
         "run: syncline status --watch\n";
}

std::string render_removed(const FolderReply& reply) {
  if (reply.path.empty())
    return fmt::format("{}: this server does without the folder\n", printable(reply.name));
  return fmt::format("{}: no longer synced on this server; its files stay in {}\n",
                     printable(reply.name), printable(reply.path));
}

std::string render_reverted(const RevertReply& reply) {
  return fmt::format("reverting {} path{}\n", reply.paths, reply.paths == 1 ? "" : "s");
}

Status confirm_first_sync(const Context& context, const Result<PreviewReply>& preview) {
  // A directory that is missing replaces nothing.
  if (!preview && preview.error().code == Error::Code::not_found) return {};
  if (!preview) return std::unexpected(preview.error());
  const std::string replacements = replacements_text(*preview);
  if (replacements.empty()) return {};
  announce(context, replacements);
  return confirm(preview->newer.files > 0 ? "Replace them on all servers?"
                                          : "Copy them to all servers?");
}

Result<PreviewReply> await_preview(const Context& context, const FolderPreviewRequest& request) {
  return ask_until_index_is_finished(
      [&] { return ask(context.home, request, kWalkMs); },
      [](const auto& preview) { return !preview && preview.error().code == Error::Code::busy; });
}

// The node will open the directory, and it may have capabilities that its user's shell lacks.
Status check_directory_for_node(const Context& context, const std::string& typed) {
  if (user_is_privileged() || is_absolute_path(typed)) return check_folder_argument(typed, true);
  return ask(context.home, StatusRequest{}).and_then([&](const StatusReply& node) {
    return check_folder_argument(typed, node.privileged);
  });
}

int run_folder_add(const Context& context, FolderAddRequest request, const LossOptions& options) {
  if (const Status good = check_directory_for_node(context, request.path); !good)
    return failed(good.error());
  request.path = absolute_path(path_across_releases(request.path));
  warn_of_release(request.path);
  warn_of_rsync_jobs(request.path);
  if (const Status meant = review_ignore_rules(request.path, !options.yes && !options.dry_run);
      !meant)
    return failed(meant.error());
  const auto preview = await_preview(context, {request, !options.dry_run});
  if (!options.dry_run) {
    if (const Status meant = options.yes ? Status{} : confirm_first_sync(context, preview); !meant)
      return failed(meant.error());
    if (preview) announce(context, losses_line(*preview));
    return ask_and_tell(context, request, render_added);
  }
  return preview ? tell(context, *preview, render_preview(*preview)) : failed(preview.error());
}

void declare_folder_add(Command add) {
  auto& request = add.values<FolderAddRequest>();
  auto& options = add.values<LossOptions>();
  add.option("PATH", request.path, "the folder's path on this server").required();
  add.option(
      "--name", request.name,
      "the folder's name, which is the same on all servers (default: the last part of PATH)");
  add.option("--owner", request.owner,
             "sync the folder although it is private, if it belongs to this user");
  add.flag("--dry-run", options.dry_run, "show what would happen to the files, but change nothing");
  add.flag("--yes", options.yes,
           "do not ask about useless ignore rules, or before files on other servers are replaced");
  add.option("--mode", request.mode,
             "the direction in which this server syncs (default: send-receive)")
      .one_of({"send-receive", "receive-only", "send-only"});
  add.option("--durability", request.durability,
             "strict: flush each received file to disk before it becomes visible (default: group)")
      .one_of({"group", "strict"})
      .hidden();
  add.runs([&request, &options](const Context& context) {
    return run_folder_add(context, request, options);
  });
}

constexpr const char* kOptionalName =
    "the folder's name; optional if this server has only one folder";

void declare_folder_pause(Command pause) {
  auto& request = pause.values<FolderPauseRequest>();
  pause.option("NAME", request.name, kOptionalName);
  pause.runs(
      [&request](const Context& context) { return ask_and_tell(context, request, render_folder); });
}

void declare_folder_resume(Command resume) {
  auto& request = resume.values<FolderResumeRequest>();
  resume.option("NAME", request.name, kOptionalName);
  const Option accept = resume.flag(
      "--accept-changes,--accept-deletions", request.accept_deletions,
      "this server's copy is right: replicate its changes and deletions to all servers");
  resume
      .flag("--restored", request.refill,
            "the folder was restored from a backup or is on a new disk: fetch missing and newer "
            "files from the other servers, and remove the files that they have deleted")
      .excludes(accept);
  resume.option("--owner", request.owner,
                "with root: accept another directory of root's although it has no marker, or "
                "confirm that only root writes to the folder from now on");
  resume.option("--history-from", request.history_from,
                "copy this server's old versions from this former history directory");
  const LossOptions& options = declare_loss_options(resume);
  resume.runs([&request, &options](const Context& context) {
    if (!request.history_from.empty()) {
      if (const Status good = check_directory_for_node(context, request.history_from); !good)
        return failed(good.error());
      request.history_from = absolute_path(request.history_from);
    }
    LossesRequest losses{LossesRequest::Command::resume, request.name};
    losses.owner = request.owner;
    if (request.accept_deletions) losses.command = LossesRequest::Command::accept_changes;
    if (request.refill) losses.command = LossesRequest::Command::restored;
    return run_with_losses(context, losses, options,
                           [&] { return ask_and_tell(context, request, render_folder); });
  });
}

std::string render_refilled(const RefillReply& r) {
  std::string out =
      fmt::format("{}: {} unchanged, {} {} again, {} with their attributes reset\n",
                  r.verdict.complete ? "refilled" : "INCOMPLETE", counted(r.files, "file"),
                  counted(r.missing, "path"), r.verdict.complete ? "fetched" : "to fetch",
                  counted(r.reset, "directory", "directories"));
  if (r.set_aside == 0) return out;
  out += fmt::format("These files differed and were moved to {}. Check them, then delete them:\n",
                     printable(r.directory));
  for (const std::string& path : r.paths) out += "  " + printable(path) + '\n';
  if (r.set_aside > r.paths.size())
    out += fmt::format("  and {} more\n", human_count(r.set_aside - r.paths.size()));
  return out;
}

// The node reports its progress regularly, so that a dead node is noticed.
int run_folder_refill(const Context& context, RefillRequest request) {
  const auto is_final = [](const RefillReply& reply, ProgressDisplay&) { return reply.done; };
  const auto reply = follow_run(context, request, "refilling the folder", is_final);
  return reply ? tell_verdict(context, *reply, render_refilled(*reply)) : failed(reply.error());
}

void declare_folder_refill(Command refill) {
  auto& request = refill.values<RefillRequest>();
  refill.option("NAME", request.name, kOptionalName);
  const LossOptions& options = declare_loss_options(refill);
  refill.runs([&request, &options](const Context& context) {
    return run_with_losses(context, {LossesRequest::Command::refill, request.name}, options,
                           [&] { return run_folder_refill(context, request); });
  });
}

void declare_folder_remove(Command remove) {
  auto& request = remove.values<FolderRemoveRequest>();
  remove.option("NAME", request.name, "the folder's name, as shown by `syncline folder list`")
      .required();
  remove.flag("--force", request.force,
              "remove the folder even if no other server confirms that it has all files");
  remove.runs([&request](const Context& context) {
    return ask_and_tell(context, request, render_removed);
  });
}

void declare_folder_revert(Command revert) {
  auto& request = revert.values<RevertRequest>();
  revert.option("PATH", request.path,
                "revert only this file or directory (default: the whole folder)");
  revert.option("--folder", request.folder, "the folder that PATH is in");
  const LossOptions& options = declare_loss_options(revert);
  revert.runs([&request, &options](const Context& context) {
    if (!request.path.empty()) {
      const auto target = TypedPaths(context, request.folder).pin(request.folder, request.path);
      if (!target) return failed(target.error());
      announce(context, "local changes of " + target_text(target->folder, target->path) + ":\n");
    }
    return run_with_losses(context, {LossesRequest::Command::revert, request.folder, request.path},
                           options,
                           [&] { return ask_and_tell(context, request, render_reverted); });
  });
}

}  // namespace

void add_folder_command(Command above) {
  Command folder = above.add_group(
      "folder", "manage synced folders: list, add, pause, resume, refill, remove, revert");
  const auto add = [&](const char* name, const char* help) {
    return folder.add(name, help).with_json();
  };
  add("list",
      "list the cluster's folders, their history, and any changes that a one-way mode holds back")
      .runs(list_folders);
  declare_folder_add(add(
      "add",
      "start syncing another folder; folders with the same name on other servers are its copies"));
  declare_folder_pause(
      add("pause", "pause syncing a folder until you resume it, even across restarts"));
  declare_folder_resume(add("resume", "resume syncing a paused or stopped folder"));
  declare_folder_refill(
      add("refill", "after a break-in, replace this server's copy with the other servers' files"));
  declare_folder_remove(
      add("remove", "stop syncing a folder on this server, and leave its files in place"));
  declare_folder_revert(add("revert", "undo local changes in a receive-only folder"));
}

}  // namespace syncline
