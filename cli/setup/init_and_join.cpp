#include <fmt/format.h>
#include <uv.h>

#include <algorithm>

#include "cli/ask.h"
#include "cli/commands.h"
#include "cli/folders/ignore_review.h"
#include "cli/output.h"
#include "cli/process.h"
#include "cli/progress.h"
#include "cli/service.h"
#include "cli/setup/releases.h"
#include "cli/setup/setup.h"
#include "cli/status/status.h"
#include "cli/system.h"
#include "cli/table.h"
#include "protocol/address.h"
#include "protocol/folder_argument.h"
#include "protocol/limits.h"
#include "protocol/member.h"
#include "protocol/text/text.h"

namespace syncline {
namespace {

constexpr std::uint32_t kFirstTokenUses = 10;

struct SetupOptions {
  std::string folder, name, listen, http, owner;
  bool joins = false;
  std::string token;  // "-": read it from standard input
  bool archive = false, dry_run = false, yes = false;
};

void print_lacking_folders(const std::vector<FolderPlace>& folders, const std::string& options) {
  if (folders.empty()) return;
  fmt::print(
      "! This server still lacks the cluster's other folders. Once Syncline runs, add them before\n"
      "  you start the application. Check each path first, because another server has named "
      "it:\n{}",
      folder_add_lines(folders, options));
}

void print_manual_start(const SetupReport& node) {
  const bool usual =
      node.home == default_home(user_is_root(), std::getenv("XDG_STATE_HOME"), std::getenv("HOME"));
  const std::string option = usual ? "" : " --home " + shell_word(printable(node.home));
  fmt::print("{} as {}, with the folder {}.\n",
             node.inviter.empty() ? "Created a cluster" : "Joined " + node.inviter, node.node,
             printable(node.folder));
  fmt::print(
      "No system service manages {}. Start Syncline yourself, and keep it running:\n"
      "  syncline run{}\n",
      printable(node.home), option);
  if (node.inviter.empty())
    fmt::print("Then create an invitation for each additional server:\n  syncline invite{}\n",
               option);
  print_lacking_folders(node.more_folders, option);
}

void print_scans(const StatusReply& status) {
  for (const FolderStatus& folder : status.folders) {
    if (const std::string scan = render_scan(folder.scan); !scan.empty())
      fmt::print("{}. To follow the scan, run: syncline status --watch\n", scan);
  }
}

Status print_founded(const SetupReport& node, const StatusReply& status) {
  const std::string folder = printable(node.folder), files = human_count(status.totals.files);
  if (!status.ready)
    fmt::print("Syncline is running and scanning {}. Files found so far: {}.\n", folder, files);
  else if (status.totals.files == 1)
    fmt::print("Syncline is running. 1 file in {} is ready to be replicated.\n", folder);
  else
    fmt::print("Syncline is running. {} files in {} are ready to be replicated.\n", files, folder);
  print_scans(status);
  warn_of_rsync_jobs(node.folder);
  const auto invite = ask(node.home, InviteRequest{.uses = kFirstTokenUses});
  if (!invite) return std::unexpected(invite.error());
  fmt::print("To add the other servers, run this on each of them within one hour:\n  {}\n",
             join_command(invite->token, node.folder));
  return {};
}

void print_joined(const SetupReport& node, const StatusReply& status) {
  const std::uint64_t files = status.totals.files;
  fmt::print("Joined {}. {} of {} files are on this server.\n", node.inviter,
             human_count(files - std::min(files, status.totals.pending)), human_count(files));
  if (!status.ready)
    fmt::print(
        "This server is not ready yet: {}. To follow its progress, run: syncline status --watch\n",
        printable(status.reason));
  for (const PeerStatus& peer : status.peers)
    if (!peer.linked)
      fmt::print(
          "! No connection to {}. Check that it is running, and that UDP traffic can reach {}.\n",
          printable(peer.name), printable(peer.address));
  std::vector<FolderPlace> lacking = node.more_folders;
  std::erase(lacking, FolderPlace{});  // the running node knows the rest of a list that was cut
  for (const std::string& name : status.elsewhere) {
    if (std::ranges::count(lacking, name, &FolderPlace::name) == 0) lacking.push_back({name, ""});
  }
  print_lacking_folders(lacking, "");
}

Result<StatusReply> start_and_await_sync(const Context& context, const SetupReport& node) {
  ProgressDisplay progress(context, "starting the service");
  return start_service().and_then([&] {
    progress.begin(node.inviter.empty() ? "scanning files" : "syncing files");
    return await_first_sync(node.home, &progress);
  });
}

Status start_new_node(const Context& context, const SetupReport& node) {
  const bool quiet = context.json;
  const bool managed = service_manages(node.home), founded = node.inviter.empty();
  if (founded && (quiet || !managed)) warn_of_rsync_jobs(node.folder);
  if (!managed) {
    if (!quiet) print_manual_start(node);
    return {};
  }
  if (quiet) return start_service();
  const auto status = start_and_await_sync(context, node);
  if (!status) return std::unexpected(status.error());
  if (founded) return print_founded(node, *status);
  print_joined(node, *status);
  return {};
}

std::vector<std::string> synclined_words(const std::string& home, const SetupOptions& setup) {
  std::vector<std::string> words{synclined_program(), setup.joins ? "join" : "init",
                                 "--home=" + home};
  if (!setup.name.empty()) words.push_back("--name=" + setup.name);
  if (!setup.listen.empty()) words.push_back("--listen=" + setup.listen);
  if (!setup.http.empty()) words.push_back("--http=" + setup.http);
  if (!setup.owner.empty()) words.push_back("--owner=" + setup.owner);
  if (setup.archive) words.push_back("--archive");
  if (setup.dry_run) words.push_back("--dry-run");
  if (setup.yes && setup.joins) words.push_back("--yes");
  words.push_back("--");  // the remaining words are not options
  words.push_back(setup.folder);
  return words;
}

// The display's line is short, so that a message of synclined covers it.
Result<ProcessResult> make_home(const Context& context, const SetupOptions& setup) {
  const char* activity = setup.dry_run ? "comparing" : setup.joins ? "joining" : "setting up";
  const ProgressDisplay progress(context, activity);
  return run_process(synclined_words(context.home, setup));
}

// Has synclined make the home, starts the service if there is one, and prints what to do next.
int set_up_node(const Context& context, SetupOptions setup) {
  if (const Status good = check_folder_argument(setup.folder, user_is_privileged()); !good)
    return failed(good.error());
  setup.folder = path_across_releases(setup.folder);
  const std::string folder = absolute_path(setup.folder);
  if (setup.joins) warn_of_rsync_jobs(folder);
  // A script may go on, because a new cluster has no other server that could get a file.
  const bool asks = !setup.joins && !setup.yes && stream_for_questions();
  if (const Status meant = review_ignore_rules(folder, asks); !meant) return failed(meant.error());
  if (setup.token == "-") {
    const Status asked = prompt_for_secret_input("Token from `syncline invite` (not shown): ");
    if (!asked) return failed(asked.error());
  }
  if (setup.joins) uv_os_setenv("SYNCLINE_JOIN_TOKEN", setup.token.c_str());
  const auto made = make_home(context, setup);
  uv_os_unsetenv("SYNCLINE_JOIN_TOKEN");
  if (!made) return failed(made.error());
  if (made->status != 0) return made->status;  // synclined has said why
  warn_of_release(folder);
  if (setup.joins && setup.token != "-")
    fmt::print(stderr,
               "syncline: warning: other users can read a token in a command line; check `syncline "
               "members`, and next time run: {}\n",
               join_command("TOKEN", folder));
  if (setup.dry_run) {
    const auto preview = decode_reply<PreviewReply>(made->output);
    if (!preview) return failed(preview.error());
    return tell(context, *preview, render_preview(*preview));
  }
  const auto node = parse_setup_report(made->output);
  if (!node) return failed(node.error());
  if (context.json) fmt::print("{}", made->output);
  if (!node->changed) {
    if (!context.json)
      fmt::print("Nothing to do: {} is already set up, with the folder {}. See: syncline status\n",
                 node->node, printable(node->folder));
    return kDone;
  }
  return exit_status(start_new_node(context, *node));
}

std::string check_host_port(const std::string& text) {
  const auto address = parse_address(text);
  return address ? "" : address.error().message;
}

std::string check_node_name(const std::string& text) {
  if (valid_node_name(text)) return "";
  return fmt::format("\"{}\": use 1 to {} letters, digits, '.', '-' or '_'", printable(text),
                     limits::node_name_bytes);
}

void declare_setup(Command command, SetupOptions& setup) {
  command.option("FOLDER", setup.folder, "the folder to sync").required();
  command.option("--name", setup.name, "this server's name (default: the host name)")
      .check(check_node_name, "NODE");
  command
      .option("--listen", setup.listen,
              "UDP address for the other servers (default: [::]:7440, IPv4 and IPv6)")
      .check(check_host_port, "HOST:PORT");
  command
      .option("--http", setup.http,
              "TCP address for the web page, the API and metrics (default: 127.0.0.1:7441)")
      .check(check_host_port, "HOST:PORT");
  command.flag("--archive", setup.archive,
               "make this server an archive, whose old versions no other server can delete");
  command.option("--owner", setup.owner,
                 "sync the folder although it is private, if it belongs to this user");
  command.with_json();
  command.runs([&setup](const Context& context) { return set_up_node(context, setup); });
}

}  // namespace

void add_init_command(Command above) {
  Command init = above.add("init", "create a new cluster from a folder, and start the service");
  auto& setup = init.values<SetupOptions>();
  declare_setup(init, setup);
  init.flag("--yes", setup.yes, "do not ask about ignore rules that can never match");
}

void add_join_command(Command above) {
  Command join = above.add("join", "add this server to an existing cluster, and start the service");
  auto& setup = join.values<SetupOptions>();
  setup.joins = true;
  join.option("TOKEN", setup.token,
              "- to read the token of `invite` from standard input, or the token itself")
      .required()
      .secret();
  declare_setup(join, setup);
  join.flag("--dry-run", setup.dry_run, "show what would happen to the files, but change nothing");
  join.flag("--yes", setup.yes, "join even if that replaces files on the other servers");
}

}  // namespace syncline
