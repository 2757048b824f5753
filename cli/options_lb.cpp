#include "cli/options_lb.h"

#include <fmt/format.h>

#include <CLI/CLI.hpp>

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

}  // namespace

void add_lb_commands(CLI::App& app, LbCommands& lb, bool& json) {
  auto* group =
      app.add_subcommand("lb", "print a balancer configuration, or check a running balancer");
  group->require_subcommand(1)->fallthrough();
  for (std::size_t i = 0; i < std::size(kLbPrograms); ++i) {
    auto* command = group->add_subcommand(
        std::string(kLbPrograms[i]), fmt::format("print a configuration for {}", kLbPrograms[i]));
    add_print_options(command, lb);
    lb.programs[i] = command;
  }
  lb.check =
      group->add_subcommand("check", "test a balancer; takes this server out for a few seconds");
  add_check_options(lb.check, lb);
  lb.import = app.add_subcommand("import", "translate an rsyncd.conf and rsync command lines");
  lb.import->add_option("FILE", lb.imported.file,
                        "the rsyncd.conf, if there is one; - reads standard input");
  lb.import->callback([&lb] {
    if (lb.imported.file.empty() && lb.imported.clients.empty())
      throw CLI::RequiredError("FILE or --client");
  });
  lb.import
      ->add_option("--client", lb.imported.clients,
                   "an rsync command line, quoted, or a .bat or .cmd file; may be repeated")
      ->expected(1)
      ->take_all();
  for (auto* command : lb.programs) command->fallthrough()->add_flag("--json", json, "print JSON");
  for (auto* command : {lb.check, lb.import})
    command->fallthrough()->add_flag("--json", json, "print JSON");
}

bool take_lb_command(const LbCommands& lb, Command& out) {
  for (std::size_t i = 0; i < lb.programs.size(); ++i) {
    if (!lb.programs[i]->parsed()) continue;
    PrintLb print = lb.print;
    print.options.balancer = static_cast<LbProgram>(i);
    if (!lb.app_server.empty()) print.options.app_server = lb_program(lb.app_server);
    if (lb.checks == "node") print.options.checks = LbChecks::node;
    out.what = print;
    return true;
  }
  if (lb.check->parsed()) {
    CheckLb check = lb.checked;
    check.options.timeout_ms = parse_duration_ms(lb.timeout).value_or(0);
    for (const char* option : {"--method", "--form", "--upload-path"})
      if (lb.check->count(option) > 0) check.options.upload_is_described = true;
    out.what = check;
    return true;
  }
  if (lb.import->parsed()) {
    out.what = lb.imported;
    return true;
  }
  return false;
}

}  // namespace syncline
