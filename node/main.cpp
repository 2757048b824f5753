#include <fmt/format.h>
#include <sodium.h>
#include <uv.h>

#include <CLI/CLI.hpp>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <iostream>
#include <string>

#include "node/check/disk_check.h"
#include "node/daemon/run.h"
#include "node/home/folder_owner.h"
#include "node/home/home_setup.h"
#include "node/home/ignore_editor.h"
#include "node/home/join.h"
#include "node/link/transport.h"
#include "node/loop/allocator.h"
#include "node/loop/child_process.h"
#include "node/loop/log.h"
#include "node/loop/service_manager.h"
#include "node/relay/relay.h"
#include "protocol/control/replacements.h"
#include "protocol/folder_argument.h"
#include "protocol/limits.h"
#include "protocol/text/help_page.h"
#include "protocol/text/text.h"
#include "storage/win32/process.h"

namespace {

using namespace syncline;

#include "help_texts.inc"

constexpr int kDone = 0, kFailed = 1, kUsage = 2;

int failed(const Error& error) {
  fmt::print(stderr, "syncline: {}\n", error.message);
  return kFailed;
}

// `syncline` reads this, and words it for people.
int report(const Home& home, const std::string& inviter, bool changed,
           const std::vector<FolderPlace>& more_folders = {}) {
  fmt::print("{}\n", json_text(SetupReport{home.config.name, home.identity.node,
                                           home.cluster.cluster, home.path,
                                           home.folders.front().settings.path, home.config.listen,
                                           home.config.http, inviter, changed, more_folders}));
  return kDone;
}

// Only this user can read the environment. "-" stands for the first line of standard input.
Result<std::string> read_token() {
  std::string line(limits::token_bytes + 1, '\0');
  std::size_t size = line.size();
  line.resize(uv_os_getenv("SYNCLINE_JOIN_TOKEN", line.data(), &size) == 0 ? size : 0);
  if (line != "-") return line;
  line.clear();
  for (char c = 0; std::cin.get(c) && c != '\n'; line += c) {
    if (line.size() == limits::token_bytes)
      return fail(Error::Code::invalid,
                  fmt::format("the first line of standard input is longer than {} bytes, so it is "
                              "not a join token",
                              limits::token_bytes));
  }
  return line;
}

struct Arguments {
  SetupOptions setup;
  std::string home;
  bool dry_run = false, yes = false;
  RelayOptions relay;
  std::vector<std::string> directories, rules;
  std::uint32_t user = 0, group = 0;
};

void add_container_commands(CLI::App& app, Arguments& a) {
  auto* relay = app.add_subcommand(
      "relay", "forward requests from 127.0.0.1 to Syncline in another container");
  relay->add_option("SOCKET", a.relay.socket, "the SYNCLINE_HTTP_SOCKET of that container")
      ->required();
  relay->add_option("--port", a.relay.port, "the TCP port to listen on (default: 7441)");
  relay->add_option("--hold", a.relay.hold_s,
                    "seconds to wait for Syncline while it restarts (default: 25)");
  relay->add_option("--grace", a.relay.grace_s,
                    "seconds to wait for the handover after SIGTERM (default: 25)");
  auto* make = app.add_subcommand("make-directories", "create directories, and set their owner");
  make->add_option("DIR", a.directories, "the directories, parents first")->required();
  make->add_option("--user", a.user, "the numeric user ID of the owner")->required();
  make->add_option("--group", a.group, "the numeric group ID")->required();
}

int relay_until_stopped(const RelayOptions& options) {
  start_log();
  const Status ended = run_relay(options);
  drain_log();
  return ended ? kDone : failed(ended.error());
}

// Kubernetes gives a directory of the machine to root, and the image has no shell.
int make_directories(const Arguments& a) {
  for (const std::string& path : a.directories) {
    std::error_code ignored;  // the next call fails then
    std::filesystem::create_directory(path, ignored);
    uv_fs_t call;
    const int error = uv_fs_lchown(nullptr, &call, path.c_str(), static_cast<uv_uid_t>(a.user),
                                   static_cast<uv_gid_t>(a.group), nullptr);
    uv_fs_req_cleanup(&call);
    if (error != 0)
      return failed({Error::Code::io, fmt::format("cannot give {} to user {}: {}; run this as root",
                                                  path, a.user, uv_strerror(error))});
  }
  return kDone;
}

void add_setup_options(CLI::App& command, Arguments& a) {
  command.add_option("FOLDER", a.setup.folder, "the folder to sync")->required();
  command.add_option("--name", a.setup.name, "this server's name (default: the host name)");
  command
      .add_option(
          "--listen", a.setup.listen,
          fmt::format("UDP address for the other servers (default: {})", Config::kDefaultListen))
      ->type_name("HOST:PORT");
  command
      .add_option("--http", a.setup.http,
                  fmt::format("TCP address for HTTP (default: {})", Config::kDefaultHttp))
      ->type_name("HOST:PORT");
  command.add_flag("--archive", a.setup.archive, "make this server an archive");
  command.add_option("--owner", a.setup.owner, "confirm that the folder belongs to this user")
      ->type_name("USER");
}

// For `syncline doctor`, which words it for people.
int try_disk(const std::string& folder) {
  const auto diagnostics = check_disk(folder);
  fmt::print("{}", diagnostics ? json_text(*diagnostics) : diagnostics.error().message);
  return diagnostics ? kDone : kFailed;
}

// For `syncline ignore add`, with a directory that no running node syncs. The colon keeps
// the parser from taking a rule for an option, or `[a-z]` for a list.
int add_ignore_rules(const Arguments& a) {
  IgnoreEditRequest request;
  for (const std::string& rule : a.rules)
    request.rules.push_back({0, rule.substr(rule.starts_with(':') ? 1 : 0)});
  const auto edited = open_file_system(a.setup.folder).and_then([&](const auto& fs) {
    return edit_ignore_rules(*fs, a.setup.folder, request);
  });
  fmt::print("{}\n",
             edited ? encode_reply(edited->reply) : encode_reply(std::unexpected(edited.error())));
  return kDone;
}

// For `syncline restart` and `doctor`: a hook's program, then the folders. A zero byte ends each.
int print_needs(const std::string& path) {
  const auto home = load_home(path);
  if (!home) return failed(home.error());
  const Config& config = home->config;
  const auto& hook = (config.hooks.empty() ? config.hook : config.hooks.begin()->second).command;
  fmt::print("{}{}", hook.empty() ? "" : hook.front(), '\0');
  for (const HomeFolder& folder : home->folders) fmt::print("{}{}", folder.settings.path, '\0');
  return kDone;
}

// Returns what to say about the files that a joining server already has. Unless the join is
// confirmed, it fails if they would replace files on other servers, or if that cannot be told.
Result<std::string> losses_of_join(const std::string& token, const Arguments& a) {
  constexpr JoinTimes kShortTimes{std::chrono::seconds(3)};
  std::error_code error;
  if (std::filesystem::is_empty(a.setup.folder, error) || error) return "";
  const auto preview = preview_join(token, a.setup, &Transport::create,
                                    a.yes ? kShortTimes : JoinTimes{}, /*adopts_times=*/true);
  if (!preview && !a.yes) return std::unexpected(preview.error());
  if (!preview)
    return "The files that the first sync will replace could not be counted. Versions with "
           "different "
           "contents are kept; see: syncline conflicts\n";
  const std::string replacements = replacements_text(*preview);
  if (a.yes || replacements.empty()) return losses_line(*preview);
  fmt::print(stderr, "{}", replacements);
  return fail(Error::Code::refused,
              preview->newer.files > 0
                  ? "nothing was changed; to replace those files, add --yes"
                  : "nothing was changed; to copy those files to all servers, add --yes");
}

// A repeated command succeeds, also while the node runs and after the token has expired.
int set_up(bool founding, const std::string& text, const Arguments& a) {
  const SetupOptions& options = a.setup;
  std::optional<ClusterId> cluster;
  if (!founding) cluster = parse_token(text).value_or(Token{}).cluster;
  if (const auto same = find_same_home(options, cluster)) return report(*same, "", false);
  const auto losses = founding ? Result<std::string>("") : losses_of_join(text, a);
  if (!losses) return failed(losses.error());
  std::vector<FolderPlace> more_folders;
  const auto made = founding ? init_home(options)
                             : join_cluster(text, options, &Transport::create, {}, &more_folders);
  if (!made) return failed(made.error());
  fmt::print(stderr, "{}", *losses);
  const std::string warning = folder_owner_warning(*made, made->folders.front());
  if (!warning.empty()) fmt::print(stderr, "syncline: {}\n", warning);
  return report(*made, founding ? "" : made->members.front().name, true, more_folders);
}

// exit() flushes the standard streams, and would wait for a blocked reader of the log.
int end_log(int status) {
  if (!drain_log()) std::_Exit(status);
  return status;
}

int run_home(const char* home) { return run_node({home}); }

int run_command(const CLI::App& app, Arguments& a) {
  if (!a.setup.folder.empty()) {
    if (const Status good = check_folder_argument(a.setup.folder, running_privileged()); !good)
      return failed(good.error());
  }
  if (app.got_subcommand("try-disk")) return try_disk(a.setup.folder);
  if (app.got_subcommand("add-rules")) return add_ignore_rules(a);
  if (app.got_subcommand("relay")) return relay_until_stopped(a.relay);
  if (app.got_subcommand("make-directories")) return make_directories(a);
  const auto home = resolve_home(a.home);
  if (!home) return failed(home.error());
  a.setup.home = *home;
  if (app.got_subcommand("run")) return run_node({*home});
  if (app.got_subcommand("needs")) return print_needs(*home);
  const bool founding = app.got_subcommand("init");
  const auto token = founding ? Result<std::string>("") : read_token();
  if (!token) return failed(token.error());
  if (a.dry_run) {
    const auto preview = preview_join(*token, a.setup, &Transport::create);
    if (!preview) return failed(preview.error());
    fmt::print("{}\n", encode_reply(*preview));
    return kDone;
  }
  return set_up(founding, *token, a);
}

}  // namespace

int main(int argc, char** argv) {
  if (const auto status = ChildProcess::run_launcher(argc, argv)) return *status;
  prepare_process(argc, argv);
  tune_allocator();
  set_thread_stack_size();
#ifdef SIGPIPE
  std::signal(SIGPIPE, SIG_IGN);  // a client that hangs up must not kill the node
  std::signal(SIGHUP, SIG_IGN);   // nor must the usual signal for a reload
#endif
  if (sodium_init() < 0)
    return failed({Error::Code::io, "the system's random number generator is not available"});
  if (const auto status = run_service_command(argc, argv, run_home)) return end_log(*status);
  CLI::App app("The Syncline daemon", "synclined");
  app.formatter_fn([](const CLI::App* command, const std::string&, CLI::AppFormatMode) {
    return help::page(*command, kHelpTexts);
  });
  Arguments a;
  app.require_subcommand(1)->fallthrough();
  app.add_option("--home", a.home,
                 "the state directory, with the keys and the index (or set SYNCLINE_HOME)")
      ->type_name("DIR");
  add_setup_options(*app.add_subcommand("init", "create a new cluster from a folder"), a);
  auto* join = app.add_subcommand("join", "join a cluster, with the token in SYNCLINE_JOIN_TOKEN");
  add_setup_options(*join, a);
  join->add_flag("--dry-run", a.dry_run, "show what would happen to the files, but change nothing");
  join->add_flag("--yes", a.yes, "join even if that replaces files on the other servers");
  app.add_subcommand("run", "run Syncline in the foreground");
  app.add_subcommand("needs", "print the hook's program and the folders of config.toml");
  app.add_subcommand("try-disk", "test which features a disk and this system support")
      ->add_option("FOLDER", a.setup.folder, "a folder on that disk")
      ->required();
  auto* add = app.add_subcommand("add-rules", "add ignore rules to a folder that is not synced");
  add->add_option("FOLDER", a.setup.folder, "the folder")->required();
  add->add_option("RULE", a.rules, "the rules, each after a colon")->required();
  add_container_commands(app, a);
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? kDone : kUsage;
  }
  return end_log(run_command(app, a));
}
