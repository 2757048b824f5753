#include "cli/options_monitoring.h"

#include <CLI/CLI.hpp>

namespace syncline {

void add_monitoring_commands(CLI::App& app, std::optional<decltype(Command::what)>& chosen,
                             bool& json) {
  auto* ui = app.add_subcommand("ui", "print the address of the web page, with a token");
  ui->callback([&chosen] { chosen = Ask(UiRequest{}); });

  auto* events = app.add_subcommand("events", "list arrived files, conflicts and unwell servers");
  const auto show = std::make_shared<ShowEvents>();
  events->add_flag("--follow", show->follow, "go on with new events, until Ctrl-C");
  events->add_option("--since", show->since, "begin after the event with this cursor")
      ->type_name("CURSOR");
  events->callback([&chosen, show] { chosen = *show; });
  for (auto* command : {ui, events}) command->fallthrough()->add_flag("--json", json, "print JSON");

  auto* monitoring = app.add_subcommand("monitoring", "print files for Prometheus and Grafana");
  monitoring->fallthrough()->require_subcommand(1);
  using What = PrintMonitoring::What;
  const auto add = [&](const char* name, What what, const char* help) {
    monitoring->add_subcommand(name, help)->callback([&chosen, what] {
      chosen = PrintMonitoring{what};
    });
  };
  add("scrape", What::scrape, "print the scrape jobs for prometheus.yml");
  add("alerts", What::alerts, "print alert rules for Prometheus");
  add("dashboard", What::dashboard, "print a dashboard for Grafana");
}

}  // namespace syncline
