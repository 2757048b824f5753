#include "cli/monitoring.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdio>
#include <thread>

#include "cli/ask.h"
#include "protocol/address.h"

namespace syncline {
namespace {

#include "monitoring.inc"  // kAlertRules, kDashboard

constexpr std::uint64_t kFollowTimeoutMs = 10'000;
constexpr std::chrono::milliseconds kReconnectPause{500};

std::string event_line(const NodeEvent& e) {
  std::string line = fmt::format("{}  {}  {:<8}", e.cursor, iso8601(e.time), e.type);
  for (const std::string& part :
       {e.server, e.path.empty() ? e.folder : e.folder + "/" + e.path, e.text})
    if (!part.empty()) line += "  " + part;
  return printable(line);
}

// Each server is a job of its own, because each has its own token.
std::string scrape_job(const MemberStatus& member) {
  auto http = parse_address(member.http);
  const auto link = parse_address(member.addresses.empty() ? "" : member.addresses.front());
  if (!http || !link) return fmt::format("  # {} has not told its address yet.\n", member.name);
  const bool local = http->is_loopback();
  if (local && !member.self && !link->is_loopback())
    return fmt::format(
        "  # {} answers only on its own machine. Set http = \"{}\" in its\n"
        "  # config.toml, restart it, and print this again.\n",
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
        "    authorization:  # a copy of the file http-token in the home of {0}\n"
        "      credentials_file: syncline-{0}.token\n",
        member.name);
  return job;
}

}  // namespace

std::string render(const EventsReply& reply) {
  std::string text;
  for (const NodeEvent& event : reply.events) text += event_line(event) + "\n";
  return text;
}

Status show_events(const std::string& home, const ShowEvents& show, bool json) {
  EventsRequest request{.since = show.follow ? show.since : show.since.value_or(0)};
  for (bool connected = false, warned = false;;) {
    const auto reply = ask(home, request, kAnswerMs + request.timeout_ms);
    if (!reply) {
      if (!show.follow || !connected || reply.error().code == Error::Code::invalid)
        return tl::unexpected(reply.error());
      if (!std::exchange(warned, true)) fmt::print(stderr, "syncline: waiting for the node\n");
      std::this_thread::sleep_for(kReconnectPause);
      continue;
    }
    connected = true, warned = false;
    if (json) {
      for (const NodeEvent& event : reply->events) std::puts(json_text(event).c_str());
    } else {
      std::fputs(render(*reply).c_str(), stdout);
    }
    if (std::fflush(stdout) != 0 || std::ferror(stdout))
      return fail(Error::Code::io, "cannot write to standard output");
    if (!show.follow && reply->events.size() < limits::events_listed) return {};
    request = {.since = reply->cursor, .timeout_ms = show.follow ? kFollowTimeoutMs : 0};
  }
}

Result<std::string> monitoring_file(const std::string& home, PrintMonitoring print) {
  if (print.what == PrintMonitoring::What::alerts) return std::string(kAlertRules);
  if (print.what == PrintMonitoring::What::dashboard) return std::string(kDashboard);
  auto reply = ask(home, MembersRequest{});
  if (!reply) return tl::unexpected(reply.error());
  std::string text = "scrape_configs:\n";
  for (const MemberStatus& member : reply->members)
    if (member.state == "joined") text += scrape_job(member);
  return text;
}

std::string render(const UiReply& page) {
  if (!writes_to_terminal()) return printable(page.url) + "\n";
  std::string text =
      fmt::format("Open this address. Keep it secret; it works until {} or a restart.\n  {}\n",
                  iso8601(page.expires), printable(page.url));
  const std::size_t start = page.url.find('/') + 2;
  const auto address = parse_address(page.url.substr(start, page.url.rfind('/') - start));
  if (address && address->is_loopback())
    text += fmt::format("From another computer, first run there:\n  ssh -N -L {}:{} THIS-SERVER\n",
                        address->port, address->text());
  return text;
}

}  // namespace syncline
