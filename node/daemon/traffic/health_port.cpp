#include "node/daemon/traffic/health_port.h"

#include <spdlog/spdlog.h>

namespace syncline {

constexpr std::chrono::seconds kRetryHealthPort{2};
constexpr std::chrono::seconds kOwnSiteCheckInterval{5};

HealthPort::HealthPort(const Home& home, Loop& loop, const Folders& folders, const Links& links,
                       Availability& availability, ControlHandler& handler)
    : home_(home),
      loop_(loop),
      folders_(folders),
      links_(links),
      availability_(availability),
      handler_(handler) {}

static WebCheck web_check_of(const HealthPortSetting& setting) {
  return {setting.web_port, setting.web_host, setting.web_path};
}

void HealthPort::apply(const HealthPortSetting& setting, const ByFolder& pages) {
  if (setting == setting_ && pages == pages_) return;
  setting_ = setting;
  pages_ = pages;
  sites_ = {{"", Site{web_check_of(setting)}}};
  for (const auto& [folder, page] : pages) sites_[folder].check = web_check_of(checking_page(page));
  own_check_.set(pages.empty() ? Clock::time_point::max() : Clock::now());
  if (setting.is_open) return open();
  retry_.set(Clock::time_point::max());
  server_.reset();
}

void HealthPort::open() {
  if (server_) return;
  // Unlike the configured address, this one is 0.0.0.0 on a kernel without IPv6.
  const Address address = *parse_address(links_.transport().local_address());
  auto server =
      HealthServer::start({address, node_tag(home_), [this] { availability_.note_balancer(); },
                           std::bind_front(&HealthPort::check_sites, this)},
                          loop_, handler_);
  if (server) {
    server_ = *std::move(server);
    sites_[""].problem.clear();
    return spdlog::info("health checks for load balancers are on TCP {}", address.text());
  }
  report("",
         server.error().code == Error::Code::busy
             ? fmt::format("another program listens on TCP {}; stop that program", address.text())
             : server.error().message);
  retry_.set(Clock::now() + kRetryHealthPort);
}

bool HealthPort::is_checked(const std::string& folder) const {
  const auto site = sites_.find(folder);
  return site != sites_.end() && site->second.check.port != 0 &&
         (folder.empty() || folders_.id_of(folder));
}

// A site's own pages replace the check in `health_port`, whose page may be another site's. For the
// same reason, they do not count for a check that names no folder.
void HealthPort::check_sites(const std::string& ip, const std::vector<std::string>& folders,
                             std::function<void(bool)> done) {
  std::vector<std::string> asked = folders;
  std::erase_if(asked, [this](const std::string& folder) { return !is_checked(folder); });
  if (asked.empty() && !is_checked("")) return done(true);
  if (asked.empty()) asked.emplace_back();
  struct Tally {
    std::size_t open;
    bool are_alive = true;
  };
  const auto tally = std::make_shared<Tally>(asked.size());
  for (const std::string& folder : asked) {
    sites_.at(folder).ip = ip;
    ask(folder, ip, [tally, done](bool is_alive) {
      tally->are_alive &= is_alive;
      if (--tally->open == 0) done(tally->are_alive);
    });
  }
}

// nginx never asks, and HAProxy does not once its own check has failed. The check in `health_port`
// is repeated only to end its problem, because all sites may have pages of their own.
void HealthPort::check_for_status() {
  const std::string own = parse_address(links_.transport().local_address())->host;
  const std::string guess = own == "::" || own == "0.0.0.0" ? "127.0.0.1" : own;
  for (const auto& [folder, site] : sites_) {
    if (!is_checked(folder) || (folder.empty() && (!server_ || site.problem.empty()))) continue;
    ask(folder, site.ip.empty() ? guess : site.ip, [](bool) {});
  }
  own_check_.set(Clock::now() + kOwnSiteCheckInterval);
}

void HealthPort::ask(const std::string& folder, const std::string& ip,
                     std::function<void(bool)> done) {
  const WebCheck check = sites_.at(folder).check;
  web_server_.ask(ip, check, [=, this](WebResult result) {
    if (is_checked(folder) && sites_.at(folder).check == check) take_result(folder, ip, result);
    done(result.is_alive());
  });
}

void HealthPort::take_result(const std::string& folder, const std::string& ip, WebResult result) {
  if (result.kind == WebResult::Kind::pending) return;
  Site& site = sites_.at(folder);
  // The web server may listen only at another address, or this server may not run the site at all.
  if (site.ip.empty() && result.kind == WebResult::Kind::unreachable) return site.problem.clear();
  const bool is_page = site.check.is_page();
  const std::string address = Address{ip, site.check.port}.text();
  const std::string request = is_page ? "http://" + site.check.host + site.check.path : "OPTIONS *";
  if (result.kind != WebResult::Kind::answered) {
    if (!is_page) return report(folder, "no web server answers on TCP " + address + "; start it");
    return report(
        folder,
        fmt::format(
            "{} gets no answer on TCP {}; start or restart the web server and the application",
            request, address));
  }
  if (!result.is_alive())
    return report(
        folder,
        fmt::format("{} gets status {} on TCP {}; start the application behind the web server",
                    request, result.status, address));
  site.problem.clear();
  // This is no problem for `status`, because many applications do redirect or ask for a login.
  if (is_page && result.status / 100 != 2 && !std::exchange(site.has_warned_of_status, true))
    spdlog::warn(
        "the health check's page {} gets status {}, which passes; if that answer comes from the "
        "web server, a dead application goes unnoticed, so set {} to a page that gets 200",
        request, result.status, folder.empty() ? "health_port" : "health_page");
}

void HealthPort::report(const std::string& folder, const std::string& cause) {
  const std::string problem = (folder.empty() ? "the load balancer's health checks fail: "
                                              : "the site's health check fails: ") +
                              cause;
  if (std::exchange(sites_[folder].problem, problem).empty()) spdlog::warn("{}", problem);
}

HealthPort::ByFolder HealthPort::problems() const {
  ByFolder all;
  for (const auto& [folder, site] : sites_)
    if (!site.problem.empty() && (folder.empty() || is_checked(folder))) all[folder] = site.problem;
  return all;
}

std::string node_tag(const Home& home) { return to_hex(home.identity.node).substr(0, 8); }

}  // namespace syncline
