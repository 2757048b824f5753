#include <fmt/format.h>

#include "cli/ask.h"
#include "cli/output.h"
#include "cli/process.h"
#include "cli/setup/setup.h"
#include "cli/status/status.h"
#include "cli/table.h"
#include "cli/typed_paths.h"
#include "protocol/control/plural.h"

namespace syncline {
namespace {

std::string held_table(const FolderStatus& f) {
  Table table({{"kept back", kLeft}, {"path", kLeft}});
  for (const HeldStatus& h : f.held)
    table.row({h.here ? "changed here" : "changed elsewhere", h.path});
  std::string out = table.text();
  const std::uint64_t all = f.unpublished + f.unapplied;
  if (all > f.held.size()) out += fmt::format("and {} more\n", human_count(all - f.held.size()));
  return out;
}

std::string render_folders(const StatusReply& s) {
  std::string out = render_folder_table(s);
  for (const FolderStatus& f : s.folders)
    if (!f.held.empty()) out += "\n" + held_table(f);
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

std::string render_reverted(const RevertReply& reply) {
  return fmt::format("reverting {} path{}\n", reply.paths, reply.paths == 1 ? "" : "s");
}

int run_folder_add(const Context& context, FolderAddRequest request, bool dry_run) {
  constexpr std::uint64_t kWalkMs = 3'600'000;  // millions of files on a slow disk
  request.path = absolute_path(request.path);
  warn_of_rsync_jobs(request.path);
  if (!dry_run) return ask_and_tell(context, request, render_folder);
  const auto preview = ask(context.home, FolderPreviewRequest{request}, kWalkMs);
  return preview ? tell(context, *preview, render_preview(*preview)) : failed(preview.error());
}

void declare_folder_add(Command add) {
  auto& request = add.values<FolderAddRequest>();
  auto& dry_run = add.values<bool>();
  add.option("PATH", request.path, "where it is on this machine").required();
  add.option("--name", request.name, "its name on all servers (default: the last part of PATH)");
  add.flag("--dry-run", dry_run, "only show what would happen to the files");
  add.option("--mode", request.mode, "the direction of syncing (default: send-receive)")
      .one_of({"send-receive", "receive-only", "send-only"});
  add.option("--durability", request.durability,
             "strict: flush a received file to disk before showing it (default: group)")
      .one_of({"group", "strict"})
      .hidden();
  add.runs([&request, &dry_run](const Context& context) {
    return run_folder_add(context, request, dry_run);
  });
}

constexpr const char* kOptionalName = "as listed; optional if the server has only one folder";

void declare_folder_pause(Command pause) {
  auto& request = pause.values<FolderPauseRequest>();
  pause.option("NAME", request.name, kOptionalName);
  pause.runs(
      [&request](const Context& context) { return ask_and_tell(context, request, render_folder); });
}

void declare_folder_resume(Command resume) {
  auto& request = resume.values<FolderResumeRequest>();
  resume.option("NAME", request.name, kOptionalName);
  resume.flag("--accept-changes,--accept-deletions", request.accept_deletions,
              "this folder is right: all servers follow it, and delete what it lacks");
  resume
      .flag("--refill", request.refill, "the cluster is right: fetch what is missing or older here")
      .excludes("--accept-deletions");
  resume.runs(
      [&request](const Context& context) { return ask_and_tell(context, request, render_folder); });
}

std::string render_refilled(const RefillReply& r) {
  std::string out =
      fmt::format("refilled: {} equal, {} fetched again, {} with their attributes reset\n",
                  counted(r.files, "file"), counted(r.missing, "path"),
                  counted(r.reset, "directory", "directories"));
  if (r.set_aside == 0) return out;
  out += fmt::format("moved to {}, for you to check and delete:\n", printable(r.directory));
  for (const std::string& path : r.paths) out += "  " + printable(path) + '\n';
  if (r.set_aside > r.paths.size())
    out += fmt::format("  and {} more\n", human_count(r.set_aside - r.paths.size()));
  return out;
}

// The node reports its progress regularly, so that a dead node is noticed.
int run_folder_refill(const Context& context, RefillRequest request) {
  for (;;) {
    const auto reply = ask(context.home, request);
    if (!reply) return failed(reply.error());
    if (reply->done) return tell(context, *reply, render_refilled(*reply));
    request.run = reply->run;
  }
}

void declare_folder_refill(Command refill) {
  auto& request = refill.values<RefillRequest>();
  refill.option("NAME", request.name, kOptionalName);
  refill.runs([&request](const Context& context) { return run_folder_refill(context, request); });
}

void declare_folder_remove(Command remove) {
  auto& request = remove.values<FolderRemoveRequest>();
  remove.option("NAME", request.name, "as listed").required();
  remove.runs(
      [&request](const Context& context) { return ask_and_tell(context, request, render_folder); });
}

void declare_folder_revert(Command revert) {
  auto& request = revert.values<RevertRequest>();
  revert.option("PATH", request.path, "only this path and all below it");
  revert.option("--folder", request.folder, "the folder of this name");
  revert.runs([&request](const Context& context) {
    if (const Status read = TypedPaths(context, request.folder).resolve(request.path); !read)
      return failed(read.error());
    return ask_and_tell(context, request, render_reverted);
  });
}

}  // namespace

void add_folder_command(Command above) {
  Command folder = above.add_group(
      "folder", "sync several folders: list, add, pause, resume, refill, remove, revert");
  const auto add = [&](const char* name, const char* help) {
    return folder.add(name, help).with_json();
  };
  add("list", "list the cluster's folders, and the paths that a one-way mode holds back")
      .runs(list_folders);
  declare_folder_add(
      add("add", "sync another folder; the same name on other servers means the same folder"));
  declare_folder_pause(
      add("pause", "stop syncing a folder until it is resumed, also across restarts"));
  declare_folder_resume(add("resume", "continue with a paused or stopped folder"));
  declare_folder_refill(
      add("refill", "after a break-in: make this server's copy equal to the other servers'"));
  declare_folder_remove(add("remove", "stop syncing a folder on this server; its files stay"));
  declare_folder_revert(add("revert", "undo local changes in a receive-only folder"));
}

}  // namespace syncline
