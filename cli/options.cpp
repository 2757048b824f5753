#include "cli/options.h"

#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <charconv>
#include <cstdlib>
#include <filesystem>

#include "cli/complete.h"
#include "cli/help.h"
#include "cli/options_config.h"
#include "cli/options_history.h"
#include "cli/options_keys.h"
#include "cli/options_lb.h"
#include "cli/options_monitoring.h"
#include "cli/suggest.h"
#include "cli/system.h"
#include "protocol/address.h"
#include "protocol/control/text.h"
#include "protocol/limits.h"
#include "protocol/member.h"

namespace syncline {
namespace {

struct Values {
  std::string home, folder, token, name, listen, http, address, id, as, path, folder_name, mode,
      durability, ttl = "1h", nodes = "all", timeout = "5s", drain_timeout = "1m";
  std::uint32_t uses = 1;
  bool dry_run = false, refill = false;
  bool json = false, repair = false, watch = false, durable = false, strict = false,
       accept_deletions = false;
  bool verbose = false;
  std::optional<decltype(Command::what)> monitoring, config, key;
  RunDoctor doctor;
  LbCommands lb;
  HistoryOptions history;
};

// The node may have another working directory.
std::string absolute_path(const std::string& path) {
  std::error_code error;
  const auto absolute = std::filesystem::absolute(path, error);
  return error ? path : absolute.lexically_normal().generic_string();
}

CLI::Validator duration(std::uint64_t most_ms) {
  return CLI::Validator(
      [most_ms](const std::string& text) {
        const auto ms = parse_duration_ms(text);
        return ms && *ms > 0 && *ms <= most_ms
                   ? std::string()
                   : fmt::format("{} is too long, or not a duration like 500ms, 5s, 10m or 1h",
                                 printable(text));
      },
      "TIME");
}

CLI::Validator node_count() {
  return CLI::Validator(
      [](const std::string& text) {
        const auto nodes = parse_wait_for(text);
        return nodes ? std::string() : nodes.error().message;
      },
      "all|majority|N");
}

CLI::Validator host_port() {
  return CLI::Validator(
      [](const std::string& text) {
        const auto address = parse_address(text);
        return address ? std::string() : address.error().message;
      },
      "HOST:PORT");
}

CLI::Validator node_name() {
  return CLI::Validator(
      [](const std::string& text) {
        return valid_node_name(text)
                   ? std::string()
                   : fmt::format("\"{}\": use 1 to {} letters, digits, '.', '-' or '_'",
                                 printable(text), limits::node_name_bytes);
      },
      "NODE");
}

void add_setup_options(CLI::App* command, Values& v) {
  command->add_option("FOLDER", v.folder, "the folder to sync")->required();
  command->add_option("--name", v.name, "this node's name (default: the host name)")
      ->check(node_name());
  command
      ->add_option("--listen", v.listen, "UDP, for the links (default: [::]:7440, IPv4 and IPv6)")
      ->check(host_port());
  command
      ->add_option("--http", v.http, "TCP, for health checks and metrics (default: 127.0.0.1:7441)")
      ->check(host_port());
  command->add_flag("--json", v.json, "print JSON");
}

// Adds a command that takes --json. --home may come before or after it.
CLI::App* add_command(CLI::App& above, const char* name, const char* help, Values& v) {
  auto* command = above.add_subcommand(name, help);
  command->fallthrough();
  command->add_flag("--json", v.json, "print JSON");
  return command;
}

struct Commands {
  CLI::App *init, *run, *restart, *cluster, *invite, *join, *members, *status, *conflicts, *show,
      *diff, *restore, *leave, *evict, *address, *verify, *drop, *wait, *drain, *resume, *begin,
      *folder, *folders, *revert, *folder_add, *folder_pause, *folder_resume, *folder_remove,
      *doctor, *ready;
};

void add_conflicts(CLI::App& app, Values& v, Commands& c) {
  c.conflicts = add_command(app, "conflicts",
                            "list versions that lost to a concurrent one, and get them back", v);
  c.conflicts->require_subcommand(0, 1);
  c.conflicts->add_option("--folder", v.folder_name, "list only the folder of this name");
  add_command(*c.conflicts, "list", "list the open conflicts", v);
  const auto with_id = [&](const char* name, const char* help) {
    auto* command = add_command(*c.conflicts, name, help, v);
    command->add_option("ID", v.id, "as listed; a unique prefix is enough")->required();
    return command;
  };
  c.show = with_id("show", "show both versions of a conflict");
  c.diff = with_id("diff", "show how the loser differs from the live file");
  c.restore = with_id("restore", "replace the live file with the loser, on all nodes");
  c.restore->add_option("--as", v.as, "restore to this path instead, relative to the folder");
  c.drop = with_id("drop", "close the conflict; the loser expires with the history");
}

void add_folders(CLI::App& app, Values& v, Commands& c) {
  c.folder = app.add_subcommand("folder",
                                "sync several folders: list, add, pause, resume, remove, revert");
  c.folder->require_subcommand(1);
  c.folders =
      add_command(*c.folder, "list",
                  "list the cluster's folders, and the paths that a one-way mode holds back", v);
  c.folder_add =
      add_command(*c.folder, "add",
                  "sync another folder; the same name on other nodes means the same folder", v);
  c.folder_add->add_option("PATH", v.path, "where it is on this machine")->required();
  c.folder_add->add_option("--name", v.folder_name,
                           "its name on all nodes (default: the last part of PATH)");
  c.folder_add->add_flag("--dry-run", v.dry_run, "only show what would happen to the files");
  c.folder_add->add_option("--mode", v.mode, "the direction of syncing (default: send-receive)")
      ->check(CLI::IsMember({"send-receive", "receive-only", "send-only"}));
  c.folder_add
      ->add_option("--durability", v.durability,
                   "strict: flush a received file to disk before showing it (default: group)")
      ->check(CLI::IsMember({"group", "strict"}));
  const auto with_name = [&](const char* name, const char* help, bool required) {
    auto* command = add_command(*c.folder, name, help, v);
    auto* option = command->add_option(
        "NAME", v.folder_name,
        required ? "as listed" : "as listed; optional if the node has only one folder");
    if (required) option->required();
    return command;
  };
  c.folder_pause =
      with_name("pause", "stop syncing a folder until it is resumed, also across restarts", false);
  c.folder_resume = with_name("resume", "continue with a paused or stopped folder", false);
  c.folder_resume->add_flag("--accept-deletions", v.accept_deletions,
                            "the missing files were deleted on purpose: delete them on all nodes");
  c.folder_resume
      ->add_flag("--refill", v.refill,
                 "the disk is new: fetch the missing files from the other nodes")
      ->excludes("--accept-deletions");
  c.folder_remove = with_name("remove", "stop syncing a folder on this node; its files stay", true);
}

void add_doctor(CLI::App& app, Values& v, Commands& c) {
  c.doctor = add_command(app, "doctor", "check this server in one go, and say what to type", v);
  c.doctor->add_option("FOLDER", v.folder, "check only this directory; needs no node");
  c.doctor->add_option("--user", v.doctor.user, "the user that the site runs as (default: found)");
  c.doctor->add_flag("--report", v.doctor.report, "print what a bug report needs, without secrets")
      ->excludes("--json");
}

Commands add_commands(CLI::App& app, Values& v) {
  Commands c{};
  c.init = app.add_subcommand("init", "create a cluster with this folder, and start the service");
  add_setup_options(c.init, v);
  c.run =
      app.add_subcommand("run", "run the node in the foreground; SYNCLINE_KEY_FILE makes it join");
  c.restart = app.add_subcommand("restart", "restart the service after a change of config.toml");
  c.cluster =
      app.add_subcommand("cluster", "list and remove servers: members, leave, evict, address");
  c.cluster->require_subcommand(1);
  c.invite =
      add_command(*c.cluster, "invite", "print the command with which another server joins", v);
  c.invite->add_option("--uses", v.uses, "how many nodes may use it")
      ->check(CLI::Range(1u, limits::invite_uses));
  c.invite->add_option("--ttl", v.ttl, "how long the token is valid")
      ->check(duration(limits::invite_ttl_ms))
      ->capture_default_str();
  c.join =
      c.cluster->add_subcommand("join", "join a cluster with this folder, and start the service");
  c.join
      ->add_option("TOKEN", v.token,
                   "-: read the token of `invite` from standard input; or the token itself")
      ->required();
  add_setup_options(c.join, v);
  c.join->add_flag("--dry-run", v.dry_run, "only show what would happen to the files");
  c.members = add_command(*c.cluster, "members", "list the members", v);
  c.address = add_command(*c.cluster, "address", "tell this node where another one is now", v);
  c.address->add_option("NODE", v.id, "its name, or the start of its id")->required();
  c.address->add_option("HOST", v.address, "its address or host name, perhaps with :PORT")
      ->required();
  c.leave = add_command(*c.cluster, "leave",
                        "take this node out of the cluster once another one has everything", v);
  c.leave
      ->add_option("--timeout", v.drain_timeout,
                   "time limit; after it the node stays a member, out of service")
      ->check(duration(limits::wait_timeout_ms))
      ->capture_default_str();
  c.evict =
      add_command(*c.cluster, "evict", "remove another node for good, even one that is down", v);
  c.evict->add_option("NODE", v.id, "its name, or the start of its id")->required();
  add_key_commands(app, v.key, v.json);
  c.status = add_command(app, "status", "show all servers, what they lack, and what is wrong", v);
  c.status->add_flag("--watch", v.watch, "repeat every second, until Ctrl-C");
  c.status->add_flag("--verbose", v.verbose, "also show versions, ports and the traffic of links");
  c.ready = add_command(app, "ready", "exit 0 if this server should get visitors, else 1", v);
  add_config_commands(app, v.config, v.json);
  add_monitoring_commands(app, v.monitoring, v.json);
  add_conflicts(app, v, c);
  v.history.add_to(app, v.json);
  c.wait = add_command(app, "wait", "wait until other nodes have this version of a file", v);
  c.wait->add_option("PATH", v.path, "absolute, or relative to the folder")->required();
  c.wait->add_option("--nodes", v.nodes, "how many; `all` means all that are in service")
      ->check(node_count())
      ->capture_default_str();
  c.wait->add_flag("--strict", v.strict,
                   "exit 1 unless every member confirms, also one that is down");
  c.wait->add_flag("--durable", v.durable, "also wait until it is flushed to their disks");
  c.wait->add_option("--timeout", v.timeout, "time limit")
      ->check(duration(limits::wait_timeout_ms))
      ->capture_default_str();
  c.wait->add_option("--folder", v.folder_name, "the folder of this name");
  c.verify = add_command(app, "verify", "hash everything again, compare with the cluster", v);
  c.verify->add_flag("--repair", v.repair, "fetch what is damaged from another node");
  add_doctor(app, v, c);
  add_folders(app, v, c);
  c.revert = add_command(*c.folder, "revert", "undo local changes in a receive-only folder", v);
  c.revert->add_option("PATH", v.path,
                       "only this path and all below, absolute or relative to the folder");
  c.revert->add_option("--folder", v.folder_name, "the folder of this name");
  c.drain =
      add_command(app, "drain", "take this node out of service once another one has everything", v);
  c.drain
      ->add_option("--timeout", v.drain_timeout, "time limit; the node goes on draining after it")
      ->check(duration(limits::wait_timeout_ms))
      ->capture_default_str();
  c.resume = add_command(app, "resume", "put this node back into service after drain", v);
  c.begin = add_command(app, "begin", "declare this node's folder complete, if no other one is", v);
  add_lb_commands(app, v.lb, v.json);
  for (auto* command : {c.init, c.run, c.restart, c.cluster, c.join, c.folder})
    command->fallthrough();
  return c;
}

SetUpNode setup_of(bool joins, const Values& v) {
  std::vector<std::string> words{joins ? "join" : "init", "--home=" + v.home};
  const auto add = [&](const char* option, const std::string& value) {
    if (!value.empty()) words.push_back(fmt::format("{}={}", option, value));
  };
  add("--name", v.name), add("--listen", v.listen), add("--http", v.http);
  if (v.dry_run) words.push_back("--dry-run");
  words.push_back("--");  // the remaining words are not options
  words.push_back(v.folder);
  return {std::move(words), absolute_path(v.folder), joins, v.token, v.dry_run};
}

Command command_of(const Commands& c, const Values& v) {
  Command out{{}, v.home, v.json, v.strict};
  if (take_lb_command(v.lb, out) || v.history.take(out)) return out;
  if (c.init->parsed()) {
    out.what = setup_of(/*joins=*/false, v);
  } else if (c.run->parsed()) {
    out.what = StartNode{{"run", "--home=" + v.home}};
  } else if (c.restart->parsed()) {
    out.what = RestartNode{};
  } else if (c.doctor->parsed()) {
    RunDoctor doctor = v.doctor;
    if (!v.folder.empty()) doctor.folder = absolute_path(v.folder);
    out.what = doctor;
  } else if (c.join->parsed()) {
    out.what = setup_of(/*joins=*/true, v);
  } else if (c.invite->parsed()) {
    out.what = Ask(InviteRequest{v.uses, parse_duration_ms(v.ttl).value_or(0)});
  } else if (c.members->parsed()) {
    out.what = Ask(MembersRequest{});
  } else if (c.leave->parsed()) {
    out.what = Ask(LeaveRequest{parse_duration_ms(v.drain_timeout).value_or(0)});
  } else if (c.evict->parsed()) {
    out.what = Ask(EvictRequest{v.id});
  } else if (c.address->parsed()) {
    out.what = Ask(AddressRequest{v.id, v.address});
  } else if (c.status->parsed()) {
    out.what = ShowStatus{v.watch, v.verbose};
  } else if (c.ready->parsed()) {
    out.what = Ask(ReadyRequest{});
  } else if (v.config) {
    out.what = *v.config;
  } else if (v.monitoring) {
    out.what = *v.monitoring;
  } else if (v.key) {
    out.what = *v.key;
  } else if (c.folders->parsed()) {
    out.what = ShowFolders{};
  } else if (c.folder_add->parsed()) {
    out.what = AddFolder{{absolute_path(v.path), v.folder_name, v.mode, v.durability}, v.dry_run};
  } else if (c.folder_pause->parsed()) {
    out.what = Ask(FolderPauseRequest{v.folder_name});
  } else if (c.folder_resume->parsed()) {
    out.what = Ask(FolderResumeRequest{v.folder_name, v.accept_deletions, v.refill});
  } else if (c.folder_remove->parsed()) {
    out.what = Ask(FolderRemoveRequest{v.folder_name});
  } else if (c.revert->parsed()) {
    out.what = Ask(RevertRequest{v.folder_name, v.path});
  } else if (c.show->parsed()) {
    out.what = Ask(ConflictShowRequest{v.id});
  } else if (c.diff->parsed()) {
    out.what = ShowDiff{v.id};
  } else if (c.restore->parsed()) {
    out.what = Ask(ConflictRestoreRequest{v.id, v.as});
  } else if (c.drop->parsed()) {
    out.what = Ask(ConflictDropRequest{v.id});
  } else if (c.conflicts->parsed()) {
    out.what = Ask(ConflictsRequest{v.folder_name});
  } else if (c.drain->parsed()) {
    out.what = Ask(DrainRequest{parse_duration_ms(v.drain_timeout).value_or(0)});
  } else if (c.verify->parsed()) {
    out.what = RunVerify{v.repair};
  } else if (c.begin->parsed()) {
    out.what = Ask(BeginRequest{});
  } else if (c.resume->parsed()) {
    out.what = Ask(ResumeRequest{});
  } else {
    out.what = Ask(WaitRequest{v.folder_name, v.path, *parse_wait_for(v.nodes), v.durable,
                               parse_duration_ms(v.timeout).value_or(0)});
  }
  return out;
}

// An empty argument is nearly always an unset shell variable. Ignoring it would select a default
// such as "everything" or "the first".
bool is_empty_argument(std::string_view argument) {
  return argument.empty() ||
         (argument.starts_with("--") && argument.find('=') == argument.size() - 1);
}

}  // namespace

std::optional<std::uint64_t> parse_duration_ms(std::string_view text) {
  std::uint64_t value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (error != std::errc{} || value > 1'000'000'000) return std::nullopt;
  const std::string_view unit = text.substr(static_cast<std::size_t>(end - text.data()));
  if (unit == "ms") return value;
  if (unit.empty() || unit == "s") return value * 1000;
  if (unit == "m") return value * 60'000;
  if (unit == "h") return value * 3'600'000;
  if (unit == "d") return value * 86'400'000;
  return std::nullopt;
}

std::variant<Command, int> parse_command_line(int argc, char** argv) {
  const bool completing = argc > 1 && argv[1] == std::string_view("__complete");
  if (!completing && std::any_of(argv + std::min(argc, 1), argv + argc, is_empty_argument)) {
    fmt::print(stderr, "syncline: an argument is empty: is a variable not set?\n");
    return 2;
  }
  CLI::App app("Keeps the upload folders of a web farm equal.", "syncline");
  Values v;
  app.require_subcommand(1);
  app.set_version_flag("--version", "syncline " SYNCLINE_VERSION);
  app.add_option("--home", v.home, "where the node keeps its keys and its index")
      ->envname("SYNCLINE_HOME");
  const Commands commands = add_commands(app, v);
  arrange_help(app);
  if (completing) {
    fmt::print("{}", complete_words(app, {argv + 2, argv + argc}));
    return 0;
  }
  const auto words = expand_short_forms({argv + std::min(argc, 1), argv + argc});
  try {
    app.parse(std::vector(words.rbegin(), words.rend()));  // CLI11 takes them from the back
  } catch (const CLI::ParseError& error) {
    if (error.get_exit_code() == 0) return app.exit(error);
    fmt::print(
        stderr, "syncline: {}\n",
        explain_wrong_command(app, words).value_or(printable(error.what()) + "; see --help"));
    return 2;
  }
  if (v.home.empty())
    v.home = default_home(user_is_root(), std::getenv("XDG_STATE_HOME"), std::getenv("HOME"))
                 .value_or("");
  if (v.home.empty() && !(v.key && std::holds_alternative<NewKey>(*v.key))) {
    fmt::print(stderr, "syncline: no home directory is known: name one with --home DIR\n");
    return 2;
  }
  for (int i = 1; i < argc; ++i)  // other users can read our arguments for as long as we run
    if (argv[i] == v.token) std::fill_n(argv[i], v.token.size(), '*');
  return command_of(commands, v);
}

}  // namespace syncline
