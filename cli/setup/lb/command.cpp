#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "cli/commands.h"
#include "cli/output.h"
#include "cli/setup/lb/check.h"
#include "cli/setup/lb/lb.h"
#include "cli/system.h"
#include "protocol/limits.h"

namespace syncline {
namespace {

struct PrintLb {
  LbOptions options;
  std::string part;                // print only this one; empty: all
  std::string output_dir;          // write files there; empty: print
  std::string app_server, checks;  // words for `options`
};
struct CheckLb {
  LbCheckOptions options;
  std::string folder;  // name; empty: find it
  bool yes = false;
};

std::string typed_command(const Context& context) {
  std::string command = "syncline";
  for (const std::string& word : context.words) {
    const std::size_t name_end = word.starts_with("--") ? word.find('=') : 0;
    if (name_end == 0)
      command += ' ' + shell_word(word);
    else if (name_end == std::string::npos)
      command += ' ' + printable(word);
    else
      command +=
          ' ' + printable(word.substr(0, name_end)) + ' ' + shell_word(word.substr(name_end + 1));
  }
  return command;
}

int print_lb_parts(const Context& context, const PrintLb& print_lb) {
  const auto members = ask(context.home, MembersRequest{});
  if (!members) return failed(members.error());
  const auto status = ask(context.home, StatusRequest{});
  if (!status) return failed(status.error());
  LbOptions options = print_lb.options;
  options.command = typed_command(context);
  const auto config =
      ask(context.home, ConfigRequest{.action = ConfigRequest::Action::get, .key = "health_port"});
  if (config && !config->settings.empty()) options.health_port = config->settings.front().value;
  const auto pages =
      ask(context.home, ConfigRequest{.action = ConfigRequest::Action::get, .key = "health_page"});
  for (const SettingEntry& page : pages.value_or(ConfigReply{}).settings)
    if (!page.value.empty()) options.folders_with_page.push_back(page.folder);
  const auto plan = make_lb_plan(options, *members, *status);
  if (!plan) return failed(plan.error());
  auto parts = make_lb_parts(*plan);
  if (!print_lb.part.empty()) {
    const auto part = find_lb_part(parts, print_lb.part);
    if (!part) return failed(part.error());
    parts = {*part};
  }
  std::string text = render(parts);
  if (!print_lb.output_dir.empty()) {
    const auto written = write_lb_parts(parts, print_lb.output_dir);
    if (!written) return failed(written.error());
    text = fmt::format("# {}\n{}\nThe comment at the top of each file says how to install it.\n",
                       options.command, fmt::join(*written, "\n"));
    for (const std::string& line : lb_advice(*plan)) text += line + "\n";
  } else if (parts.size() > 1 && !context.json && writes_to_file()) {
    fmt::print(stderr,
               "syncline: this output contains {} parts; to get only one, add --part balancer, or "
               "write them all to files with --output-dir DIR\n",
               parts.size());
  }
  print(context.json ? lb_json(*plan, parts) + "\n" : text);
  return kDone;
}

// Warns of the drain, and returns false if the user at a terminal declines it. Call this before
// catch_interrupts(), or Ctrl-C would not end the question.
bool accepts_drain(const StatusReply& status, bool asks) {
  if (status.peers.empty() || status.state != NodeState::ready) return true;  // there will be none
  fmt::print(stderr,
             "This check may drain {}, which logs its users out if their sessions exist only "
             "there.\nTo leave the drain out, add --no-drain.\n",
             printable(status.node));
  return !asks || !stream_for_questions() || confirm("Include the drain?").has_value();
}

// Returns nullopt if this is no server of a cluster, or if it lacks the named folder.
std::optional<LbMember> find_lb_member(const Context& context, const CheckLb& check) {
  const auto status = ask(context.home, StatusRequest{});
  if (!status) return std::nullopt;
  const std::string url = check.options.url + '/' + check.options.read_path;
  std::vector<FolderStatus> folders =
      check.folder.empty() ? folders_for_url(status->folders, url) : status->folders;
  std::erase_if(folders, [&](const FolderStatus& folder) {
    return !check.folder.empty() && folder.name != check.folder;
  });
  if (folders.empty()) return std::nullopt;
  const auto is_unsynced = [](const FolderStatus& folder) {
    return folder.state == FolderState::stopped || folder.state == FolderState::paused ||
           folder.mode == "receive-only";
  };
  std::vector<std::string> unsynced;
  for (std::size_t i = 1; i < folders.size(); ++i) {
    if (is_unsynced(folders[i])) unsynced.push_back(folders[i].name);
  }
  folders.erase(std::remove_if(folders.begin() + 1, folders.end(), is_unsynced), folders.end());
  const auto own = ask(context.home, ReadyRequest{{folders.front().name}});
  return LbMember{context.home,      *status,
                  folders.front(),   {folders.begin() + 1, folders.end()},
                  own && own->ready, std::move(unsynced)};
}

int check_lb(const Context& context, const CheckLb& check) {
  LbCheckOptions options = check.options;
  options.member = find_lb_member(context, check);
  if (!check.folder.empty() && !options.member)
    return failed(
        {Error::Code::not_found,
         fmt::format("--folder {}: this server does not sync it; see: syncline folder list",
                     check.folder)});
  if (options.member && !options.skips_drain)
    options.skips_drain = !accepts_drain(options.member->status, !check.yes);
  catch_interrupts();
  std::size_t printed = 0;
  const auto seen = observe(options, [&](const LbObservation& so_far, LbStage ended) {
    if (context.json || is_interrupted()) return;  // an interrupted stage would be misjudged
    const auto known = judge(options, so_far, ended);
    for (; printed < known.size(); ++printed) print(render({known[printed]}));
  });
  if (!seen) return failed(seen.error());
  const auto diagnostics = judge(options, *seen);
  if (context.json) print(lb_check_json(*seen, diagnostics) + "\n");
  const bool bad = std::ranges::any_of(
      diagnostics, [](const LbDiagnostic& f) { return f.grade == LbDiagnostic::Grade::bad; });
  return bad ? kFailed : kDone;
}

void declare_lb_print(Command command, LbProgram program) {
  auto& lb = command.values<PrintLb>();
  LbOptions& o = lb.options;
  o.balancer = program;
  if (o.extends_backend())
    command
        .option("--backend", o.backend,
                "the name of the backend or upstream that your site already has (default: app)")
        .value_name("NAME");
  if (program == LbProgram::nginx)
    command.flag(
        "--subrequest", o.subrequest,
        "ask Syncline before each request, so that a server that is drained or behind gets none");
  constexpr std::uint32_t kLastPort = 65535;
  command
      .option("--app-port", o.app_port,
              "the port on which the web servers listen (default: the port in the setting "
              "health_port, or 80)")
      .between(1, kLastPort)
      .value_name("PORT");
  command
      .option("--http-port", o.http_port,
              "Syncline's HTTP port (default: the port that each server reports, or 7441)")
      .between(1, kLastPort)
      .hidden();
  command
      .option("--listen", o.listen,
              "generate a complete file for a new load balancer that listens on this port")
      .between(1, kLastPort)
      .value_name("PORT");
  command
      .repeated("--uri", o.uris,
                "the URL prefix of a folder, or the script that sends its files "
                "(default: guessed from its path); repeat it if a folder has several; "
                "without NAME, it selects only the first folder")
      .value_name("[NAME=]PREFIX");
  command
      .repeated(
          "--folder", o.paths,
          "NAME: a folder of this site, whose health check then ignores other sites' folders; "
          "PATH: the folder's path on the web servers (default: the same as on this server)")
      .value_name("NAME|[NAME=]PATH");
  command.option("--site", o.site, "the site's host name, for health checks and complete files")
      .value_name("HOST");
  command
      .repeated("--server", o.servers,
                "the address at which the load balancer reaches a web server")
      .value_name("NAME=HOST[:PORT]");
  command
      .option("--app-server", lb.app_server, "the web server software: nginx, apache, caddy or iis")
      .one_of({"nginx", "apache", "caddy", "iis"});
  const Option backend =
      command
          .option("--app-backend", o.app_backend,
                  "the address of the application; generates a complete site that proxies to it")
          .value_name("HOST:PORT");
  command
      .flag("--serve-files", o.serve_files,
            "let that site serve the folders directly, which makes every file public")
      .needs(backend);
  command.flag("--barrier", o.barrier,
               "also generate the barrier, for sites with chunked uploads or sessions in files");
  command.flag(
      "--fetch-on-miss", o.fetch_on_miss,
      "let the web servers fetch missing uploads, if the load balancer cannot retry a 404");
  command.flag("--no-affinity", o.no_affinity,
               "do not keep each client on one server; implies --barrier");
  command.option("--part", lb.part, "generate only one part, such as balancer, route or snippet")
      .value_name("NAME");
  command.option("--output-dir", lb.output_dir, "write the generated files into this directory");
  command
      .option("--checks", lb.checks,
              "where health checks go: node (Syncline's port; the default if possible) or app (the "
              "web server)")
      .one_of({"app", "node"});
  command.with_json().runs([&lb](const Context& context) {
    if (!lb.app_server.empty()) lb.options.app_server = lb_program(lb.app_server);
    if (!lb.checks.empty()) lb.options.checks = lb.checks == "app" ? LbChecks::app : LbChecks::node;
    return print_lb_parts(context, lb);
  });
}

void declare_lb_check(Command command) {
  auto& lb = command.values<CheckLb>();
  LbCheckOptions& o = lb.options;
  command
      .option("URL", o.url,
              "the URL of the uploads, or of a subdirectory, on the load balancer: "
              "http://HOST[:PORT]/uploads/")
      .required();
  command
      .repeated("--server", o.servers,
                "the URL of the uploads on one web server; repeat it for each server")
      .value_name("URL");
  command.repeated("--header", o.headers, "a header to send with every request, such as a Cookie")
      .value_name("'NAME: VALUE'");
  command.option("--folder", lb.folder, "the folder that is served at URL (default: try each)")
      .value_name("NAME");
  command
      .repeated("--except", o.not_web_servers,
                "the name of a server that is not meant to get requests; may be repeated")
      .value_name("NAME");
  command.flag("--no-drain", o.skips_drain,
               "do not drain this server, which leaves the health checks untested");
  command.flag("--yes", lb.yes, "do not ask before this server is drained");
  command.flag("--barrier", o.needs_barrier, "fail unless the web servers use the barrier");
  command.flag("--fetch-on-miss", o.needs_fetch_on_miss,
               "fail unless this server uses fetch on miss");
  const Option method = command.option("--method", o.method, "the HTTP method for test uploads")
                            .one_of({"POST", "PUT"})
                            .shows_default();
  const Option form =
      command
          .option("--form", o.form,
                  "upload with a form that has the file in this field, as a browser does")
          .value_name("FIELD");
  const Option upload_path = command
                                 .option("--upload-path", o.upload_path,
                                         "where to send test uploads; relative to URL, or absolute")
                                 .shows_default();
  command
      .option("--read-path", o.read_path,
              "where to read a test upload; relative to URL, or absolute")
      .shows_default();
  command
      .option("--app-path", o.app_path, "a page that the application answers, to test the barrier")
      .shows_default();
  command.option("--probes", o.probes, "number of test files")
      .between(2, limits::lb_check_probes)
      .shows_default()
      .hidden();
  command.duration("--timeout", o.timeout_ms, "5s", limits::lb_check_timeout_ms,
                   "how long a test file may take to reach every server");
  command.with_json().runs([&lb, method, form, upload_path](const Context& context) {
    lb.options.upload_is_described =
        method.was_given() || form.was_given() || upload_path.was_given();
    return check_lb(context, lb);
  });
}

}  // namespace

void add_lb_command(Command above) {
  Command lb = above.add_group(
      "lb", "generate a load balancer configuration, or test a running load balancer");
  for (std::size_t i = 0; i < std::size(kLbPrograms); ++i) {
    const std::string name(kLbPrograms[i]);
    declare_lb_print(lb.add(name, "generate a configuration for " + name),
                     static_cast<LbProgram>(i));
  }
  declare_lb_check(
      lb.add("check", "test a running load balancer; this drains this server for a few seconds"));
}

}  // namespace syncline
