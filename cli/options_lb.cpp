#include "cli/options_lb.h"

#include <fmt/format.h>

#include <CLI/CLI.hpp>

#include "cli/commands.h"
#include "cli/lb/lb.h"
#include "cli/output.h"
#include "cli/parse_time.h"
#include "protocol/control/text.h"
#include "protocol/limits.h"

namespace syncline {
namespace {

void add_print_options(CLI::App* c, LbCommands& lb) {
  LbOptions& o = lb.print.options;
  const CLI::Range port(1, 65535);
  c->add_option("--app-port", o.app_port, "port of the app servers' web server")
      ->check(port)
      ->capture_default_str();
  c->add_option("--http-port", o.http_port,
                "HTTP port of the nodes (default: as they report, else 7441)")
      ->check(port);
  c->add_option("--agent-port", o.agent_port,
                "haproxy: ask the nodes' agent as well (config.toml, [balancer])")
      ->check(port);
  c->add_option("--listen", o.listen, "print a whole file for a new balancer on this port")
      ->check(port);
  c->add_option("--uri", o.uris,
                "NAME=/prefix/: the URL prefix of a folder (default: guessed from its path); a "
                "bare /prefix/ selects the first folder alone")
      ->expected(1)
      ->take_all();
  c->add_option("--folder", o.paths,
                "[NAME=]PATH of a folder on the app servers (default: as on this node)")
      ->expected(1)
      ->take_all();
  c->add_option("--site", o.site, "host name of the site, if the balancer has several");
  c->add_option("--server", o.servers,
                "NAME=HOST[:PORT]: where the balancer reaches a member's web server")
      ->expected(1)
      ->take_all();
  c->add_option("--app-server", lb.app_server,
                "web server of the app servers: nginx, apache, caddy, iis")
      ->check(CLI::IsMember({"nginx", "apache", "caddy", "iis"}));
  auto* backend =
      c->add_option("--app-backend", o.app_backend,
                    "HOST:PORT of the application: prints a whole site that proxies to it");
  c->add_flag("--serve-files", o.serve_files,
              "that site serves the folders itself, every file to everybody")
      ->needs(backend);
  c->add_flag("--no-affinity", o.no_affinity, "do not keep one client's uploads on one server");
  c->add_option("--part", lb.print.part, "print one part only: balancer, route, snippet, ...");
  c->add_option("--output-dir", lb.print.output_dir, "write each file below this directory");
  c->add_option("--checks", lb.checks, "app: ask through the app server; node: ask the node's port")
      ->check(CLI::IsMember({"app", "node"}));
  c->add_flag("--explain", lb.print.explain, "say which line replaces which of a pinned set-up");
}

void add_check_options(CLI::App* c, LbCommands& lb) {
  LbCheckOptions& o = lb.checked.options;
  c->add_option("URL", o.url, "the balancer, with the uploads' prefix: http://HOST[:PORT]/uploads/")
      ->required();
  c->add_option("--server", o.servers, "URL of an app server, with the same prefix; once for each")
      ->expected(1)
      ->take_all();
  c->add_option("--header", o.headers, "'NAME: VALUE' to send with every request, such as a Cookie")
      ->expected(1)
      ->take_all();
  c->add_option("--folder", lb.checked.folder,
                "name of the folder at that URL (default: the first)");
  c->add_option("--method", o.method, "HTTP method of an upload")
      ->check(CLI::IsMember({"POST", "PUT"}))
      ->capture_default_str();
  c->add_option("--form", o.form, "POST a form with the file in this field, as a browser does");
  c->add_option("--upload-path", o.upload_path, "relative to URL, or absolute")
      ->capture_default_str();
  c->add_option("--read-path", o.read_path, "relative to URL, or absolute")->capture_default_str();
  c->add_option("--app-path", o.app_path,
                "a page that the application answers, to test the barrier")
      ->capture_default_str();
  c->add_option("--server-header", o.server_header, "response header that names the server")
      ->capture_default_str();
  c->add_option("--ready-path", o.ready_path, "where an app server tells whether it is ready")
      ->capture_default_str();
  c->add_option("--probes", o.probes, "number of test files")
      ->check(CLI::Range(2u, limits::lb_check_probes))
      ->capture_default_str();
  c->add_option("--timeout", lb.timeout, "how long every server may take to have a probe")
      ->check(CLI::Validator(
          [](const std::string& text) {
            const auto ms = parse_duration_ms(text);
            return ms && *ms > 0 && *ms <= limits::lb_check_timeout_ms
                       ? std::string()
                       : fmt::format("{} is too long, or not a duration like 500ms or 5s",
                                     printable(text));
          },
          "TIME"))
      ->capture_default_str();
}

int print_lb_parts(const Context& context, const PrintLb& print_lb) {
  const auto members = ask(context.home, MembersRequest{});
  if (!members) return failed(members.error());
  const auto status = ask(context.home, StatusRequest{});
  if (!status) return failed(status.error());
  const auto plan = make_lb_plan(print_lb.options, *members, *status);
  if (!plan) return failed(plan.error());
  auto parts = make_lb_parts(*plan, print_lb.explain);
  if (!print_lb.part.empty()) {
    const auto part = find_lb_part(parts, print_lb.part);
    if (!part) return failed(part.error());
    parts = {*part};
  }
  std::string text = render(parts);
  if (!print_lb.output_dir.empty()) {
    const auto written = write_lb_parts(parts, print_lb.output_dir);
    if (!written) return failed(written.error());
    text = fmt::format("{}\nThe head of each file says how to install it.\n",
                       fmt::join(*written, "\n"));
  } else if (parts.size() > 1 && !context.json && writes_to_file()) {
    fmt::print(stderr,
               "syncline: this output holds {} parts; for one of them add --part balancer, for all "
               "--output-dir DIR\n",
               parts.size());
  }
  print(context.json ? lb_json(*plan, parts) + "\n" : text);
  return kDone;
}

int check_lb(const Context& context, const CheckLb& check) {
  LbCheckOptions options = check.options;
  if (const auto status = ask(context.home, StatusRequest{})) {  // else this is no member
    const auto folder = check.folder.empty()
                            ? status->folders.begin()
                            : std::ranges::find(status->folders, check.folder, &FolderStatus::name);
    if (folder != status->folders.end()) options.member = LbMember{context.home, *status, *folder};
  }
  if (!check.folder.empty() && !options.member)
    return failed(
        {Error::Code::not_found,
         fmt::format("--folder {}: this server does not sync it; see: syncline folder list",
                     check.folder)});
  catch_interrupts();
  const auto seen = observe(options);
  if (!seen) return failed(seen.error());
  const auto findings = judge(options, *seen);
  print(context.json ? lb_check_json(*seen, findings) + "\n" : render(findings));
  const bool bad = std::ranges::any_of(
      findings, [](const LbFinding& f) { return f.grade == LbFinding::Grade::bad; });
  return bad ? kFailed : kDone;
}

void hide_rare_options(CLI::App& command) {
  constexpr std::string_view kRareOptions[] = {"--agent-port", "--checks",       "--explain",
                                               "--http-port",  "--probes",       "--read-path",
                                               "--ready-path", "--server-header"};
  for (CLI::Option* option : command.get_options())
    if (std::ranges::count(kRareOptions, option->get_name()) > 0) option->group("");
}

}  // namespace

void add_lb_command(Command above) {
  Command group =
      above.add_group("lb", "print a balancer configuration, or check a running balancer");
  auto& lb = group.values<LbCommands>();
  for (std::size_t i = 0; i < std::size(kLbPrograms); ++i) {
    Command command = group.add(std::string(kLbPrograms[i]),
                                fmt::format("print a configuration for {}", kLbPrograms[i]));
    add_print_options(&command.app(), lb);
    hide_rare_options(command.app());
    command.with_json().runs([&lb, i](const Context& context) {
      lb.print.options.balancer = static_cast<LbProgram>(i);
      if (!lb.app_server.empty()) lb.print.options.app_server = lb_program(lb.app_server);
      if (lb.checks == "node") lb.print.options.checks = LbChecks::node;
      return print_lb_parts(context, lb.print);
    });
  }
  Command check = group.add("check", "test a balancer; takes this server out for a few seconds");
  add_check_options(&check.app(), lb);
  hide_rare_options(check.app());
  check.with_json().runs([&lb, check](const Context& context) {
    lb.checked.options.timeout_ms = parse_duration_ms(lb.timeout).value_or(0);
    for (const char* option : {"--method", "--form", "--upload-path"})
      if (check.app().count(option) > 0) lb.checked.options.upload_is_described = true;
    return check_lb(context, lb.checked);
  });
}

}  // namespace syncline
