#include "cli/setup.h"

#include <fmt/format.h>
#include <uv.h>

#include <chrono>
#include <filesystem>
#include <sstream>
#include <thread>

#include "cli/ask.h"
#include "cli/import/rsync_jobs.h"
#include "cli/process.h"
#include "cli/render.h"
#include "cli/service.h"

namespace syncline {
namespace {

constexpr std::chrono::seconds kFirstSyncPatience{15};  // a large folder goes on in the background
constexpr std::uint32_t kFirstTokenUses = 10;

// Returns the status of a ready node, or the latest one when patience ends.
Result<StatusReply> await_first_sync(const std::string& home) {
  const auto until = std::chrono::steady_clock::now() + kFirstSyncPatience;
  for (;;) {
    auto status = ask(home, StatusRequest{});
    if (status && status->state == NodeState::stopped)
      return fail(Error::Code::refused,
                  "the node runs, but does not sync: " + status->reason + "; see: syncline doctor");
    if (!status || status->ready || std::chrono::steady_clock::now() > until) return status;
    std::this_thread::sleep_for(std::chrono::milliseconds(50));
  }
}

void print_manual_start(const SetupReport& node) {
  const bool usual =
      node.home == default_home(user_is_root(), std::getenv("XDG_STATE_HOME"), std::getenv("HOME"));
  const std::string option = usual ? "" : " --home " + shell_word(printable(node.home));
  fmt::print("{} as {}, with the folder {}.\n",
             node.inviter.empty() ? "Founded a cluster" : "Joined " + node.inviter, node.node,
             printable(node.folder));
  fmt::print("No service looks after {}. Start the node, and keep it running:\n  syncline run{}\n",
             printable(node.home), option);
  if (node.inviter.empty())
    fmt::print("Then, for each further server:\n  syncline invite{}\n", option);
}

Status print_founded(const SetupReport& node, const StatusReply& status) {
  const std::string folder = printable(node.folder), files = human_count(status.totals.files);
  if (!status.ready)
    fmt::print("Syncline runs. It is reading {}: {} files so far.\n", folder, files);
  else if (status.totals.files == 1)
    fmt::print("Syncline runs. 1 file in {} is ready to be shared.\n", folder);
  else
    fmt::print("Syncline runs. {} files in {} are ready to be shared.\n", files, folder);
  warn_of_rsync_jobs(node.folder);
  const auto invite = ask(node.home, InviteRequest{.uses = kFirstTokenUses});
  if (!invite) return tl::unexpected(invite.error());
  fmt::print("On each further server, within the hour:\n  {}\n",
             join_command(invite->token, node.folder));
  return {};
}

void print_joined(const SetupReport& node, const StatusReply& status) {
  const std::uint64_t files = status.totals.files;
  fmt::print("Joined {}. {} of {} files are here.\n", node.inviter,
             human_count(files - std::min(files, status.totals.pending)), human_count(files));
  if (!status.ready)
    fmt::print("Not ready yet: {}. Follow it with: syncline status --watch\n",
               printable(status.reason));
  for (const PeerStatus& peer : status.peers)
    if (!peer.linked)
      fmt::print("! No link to {}. Does it run, and is UDP open to {}?\n", printable(peer.name),
                 printable(peer.address));
  for (const std::string& name : status.elsewhere)
    fmt::print("The cluster has another folder. To get it: syncline folder add PATH --name {}\n",
               shell_word(printable(name)));
}

Status start_new_node(const SetupReport& node, bool quiet) {
  const bool managed = service_manages(node.home), founded = node.inviter.empty();
  const Status allowed = allow_service_folders(node.home, {node.folder});
  if (founded && (quiet || !managed)) warn_of_rsync_jobs(node.folder);
  if (!managed) {
    if (!quiet) print_manual_start(node);
    return {};
  }
  if (const Status started = allowed.and_then(start_service); !started || quiet) return started;
  const auto status = await_first_sync(node.home);
  if (!status) return tl::unexpected(status.error());
  if (founded) return print_founded(node, *status);
  print_joined(node, *status);
  return {};
}

}  // namespace

std::string join_command(const std::string& token, const std::string& folder) {
  return with_secret_input("syncline join - " + shell_word(printable(folder)), printable(token));
}

void warn_of_rsync_jobs(const std::string& folder) {
  std::fflush(stdout);
  const auto jobs = find_rsync_jobs(folder);
  for (const std::string& job : jobs) fmt::print(stderr, "! {}\n", printable(job));
  if (!jobs.empty())
    fmt::print(stderr,
               "  Comment that out, or stop it, on every server before they join: it can delete\n"
               "  new uploads everywhere. To keep it for now, see from-rsync.md in the manual.\n");
}

Result<int> set_up_node(const Command& command, const SetUpNode& setup) {
  if (setup.joins) warn_of_rsync_jobs(setup.folder);
  if (setup.token == "-") {
    const Status asked = prompt_for_secret_input("Token from `syncline invite` (not shown): ");
    if (!asked) return tl::unexpected(asked.error());
  }
  std::vector<std::string> words = setup.arguments;
  words.insert(words.begin(), synclined_program());
  if (setup.joins) uv_os_setenv("SYNCLINE_JOIN_TOKEN", setup.token.c_str());
  const auto made = run_process(std::move(words));
  uv_os_unsetenv("SYNCLINE_JOIN_TOKEN");
  if (!made) return tl::unexpected(made.error());
  if (made->status != 0) return made->status;  // synclined has said why
  if (setup.joins && setup.token != "-")
    fmt::print(stderr,
               "syncline: warning: other users can read a token in a command line; check `syncline "
               "members`, and next time run: {}\n",
               join_command("TOKEN", setup.folder));
  if (setup.dry_run) {
    const auto preview = decode_reply<PreviewReply>(made->output);
    if (!preview) return tl::unexpected(preview.error());
    fmt::print("{}", command.json ? json_text(*preview) + "\n" : render(*preview));
    return 0;
  }
  const auto node = parse_setup_report(made->output);
  if (!node) return tl::unexpected(node.error());
  if (command.json) fmt::print("{}", made->output);
  if (!node->changed) {
    if (!command.json)
      fmt::print("Nothing to do: {} is set up already, with the folder {}. See: syncline status\n",
                 node->node, printable(node->folder));
    return 0;
  }
  return start_new_node(*node, command.json).map([] { return 0; });
}

Result<int> restart_node(const std::string& home) {
  if (!service_manages(home))
    return fail(Error::Code::refused,
                "no service looks after " + home + "; stop the node and run it again");
  const auto needs = run_process({synclined_program(), "needs", "--home=" + home});
  if (!needs) return tl::unexpected(needs.error());
  if (needs->status != 0) return needs->status;  // synclined has said why
  std::istringstream fields(needs->output);
  std::string hook;
  std::getline(fields, hook, '\0');
  std::vector<std::string> folders;
  for (std::string folder; std::getline(fields, folder, '\0');) folders.push_back(folder);
  return allow_service_hook(home, hook)
      .and_then([&] { return allow_service_folders(home, folders); })
      .and_then(start_service)
      .and_then([&] { return await_first_sync(home); })
      .map([](const StatusReply&) { return 0; });
}

Result<PreviewReply> preview_folder_on_node(const std::string& home,
                                            const FolderAddRequest& request) {
  constexpr std::uint64_t kWalkMs = 3'600'000;  // millions of files on a slow disk
  auto reply = ask(home, FolderPreviewRequest{request}, kWalkMs);
  std::error_code missing;
  const std::string folder = std::filesystem::canonical(request.path, missing).string();
  if (reply || missing || !is_sandbox_refusal(folder, reply.error()) || !service_manages(home))
    return reply;
  return fail(Error::Code::refused,
              "the service's sandbox hides " + folder +
                  " until it is added; for a dry run, name it in BindReadOnlyPaths= with "
                  "`systemctl edit synclined`, and restart");
}

Result<FolderReply> add_folder_to_node(const std::string& home, const FolderAddRequest& request) {
  auto reply = ask(home, request);
  std::error_code missing;
  const std::string folder = std::filesystem::canonical(request.path, missing).string();
  if (reply || missing || !is_sandbox_refusal(folder, reply.error()) || !service_manages(home))
    return reply;
  const auto status = ask(home, StatusRequest{});
  if (!status) return reply;
  std::vector<std::string> folders;
  for (const FolderStatus& known : status->folders) folders.push_back(known.path);
  folders.push_back(folder);
  fmt::print(stderr, "Restarting the service, so that it may write to {}.\n", printable(folder));
  const Status widened = allow_service_folders(home, folders).and_then(start_service);
  reply = widened.and_then([&] { return ask(home, request); });
  folders.pop_back();
  if (!reply) (void)allow_service_folders(home, folders).and_then(start_service);
  (void)await_first_sync(home);  // a script may go on to restart the next server
  return reply;
}

}  // namespace syncline
