#include <fmt/format.h>

#include "cli/ask.h"
#include "cli/output.h"
#include "protocol/address.h"

namespace syncline {
namespace {

#include "monitoring.inc"  // kAlertRules, kDashboard

// Each server is a job of its own, because each has its own token.
std::string scrape_job(const MemberStatus& member) {
  auto http = parse_address(member.http);
  const auto link = parse_address(member.addresses.empty() ? "" : member.addresses.front());
  if (!http || !link) return fmt::format("  # {} has not reported its address yet.\n", member.name);
  const bool local = http->is_loopback();
  if (local && !member.self && !link->is_loopback())
    return fmt::format(
        "  # {} listens only on localhost. Set http = \"{}\" in its\n"
        "  # config.toml, restart it, and run this command again.\n",
        member.name, Address{link->host, http->port}.text());
  if (http->is_wildcard()) http->host = link->host;
  std::string job = fmt::format(
      "  - job_name: syncline-{0}\n"
      "    static_configs:\n"
      "      - targets: [\"{1}\"]{2}\n"
      "        labels: {{job: syncline, instance: \"{0}\"}}\n",
      member.name, http->text(), local ? "  # only for a Prometheus on this machine" : "");
  if (!local)
    job += fmt::format(
        "    authorization:  # a copy of the file http-token in the state directory of {0}\n"
        "      credentials_file: syncline-{0}.token\n",
        member.name);
  return job;
}

int print_scrape_jobs(const Context& context) {
  const auto reply = ask(context.home, MembersRequest{});
  if (!reply) return failed(reply.error());
  std::string text = "scrape_configs:\n";
  for (const MemberStatus& member : reply->members)
    if (member.state == "joined") text += scrape_job(member);
  return print(text) ? kDone : kFailed;
}

int print_alerts(const Context&) { return print(kAlertRules) ? kDone : kFailed; }
int print_dashboard(const Context&) { return print(kDashboard) ? kDone : kFailed; }

}  // namespace

void add_monitoring_command(Command above) {
  Command monitoring =
      above.add_group("monitoring", "generate configuration files for Prometheus and Grafana");
  monitoring.add("scrape", "generate the scrape jobs for prometheus.yml").runs(print_scrape_jobs);
  monitoring.add("alerts", "generate alert rules for Prometheus").runs(print_alerts);
  monitoring.add("dashboard", "generate a dashboard for Grafana").runs(print_dashboard);
}

}  // namespace syncline
