#include "node/daemon/traffic/health_port.h"

#include <spdlog/spdlog.h>

namespace syncline {

constexpr std::chrono::seconds kRetryHealthPort{2};

HealthPort::HealthPort(const Home& home, Loop& loop, const Links& links, Availability& availability,
                       ControlHandler& handler)
    : home_(home), loop_(loop), links_(links), availability_(availability), handler_(handler) {}

void HealthPort::apply(HealthPortSetting setting) {
  if (std::exchange(setting_, setting) == setting) return;
  problem_.clear();
  if (server_ && setting.is_open) return server_->set_web_port(setting.web_port);
  if (setting.is_open) return open();
  retry_.set(Clock::time_point::max());
  server_.reset();
}

void HealthPort::open() {
  if (server_) return;
  // Unlike the configured address, this one is 0.0.0.0 on a kernel without IPv6.
  const Address address = *parse_address(links_.transport().local_address());
  const auto on_web_check = [this](const Address& web_server, bool is_alive) {
    if (!server_ || web_server.port != setting_.web_port) return;
    if (is_alive) return problem_.clear();
    report("no web server answers on TCP " + web_server.text() + "; start it");
  };
  auto server = HealthServer::start(
      {address, node_tag(home_), [this] { availability_.note_balancer(); }, on_web_check}, loop_,
      handler_, web_server_);
  if (server) {
    server_ = *std::move(server);
    server_->set_web_port(setting_.web_port);
    problem_.clear();
    return spdlog::info("health checks for load balancers are on TCP {}", address.text());
  }
  report(server.error().code == Error::Code::busy
             ? fmt::format("another program listens on TCP {}; stop that program", address.text())
             : server.error().message);
  retry_.set(Clock::now() + kRetryHealthPort);
}

void HealthPort::report(const std::string& cause) {
  const std::string problem = "the load balancer's health checks fail: " + cause;
  if (problem_.empty()) spdlog::warn("{}", problem);
  problem_ = problem;
}

std::string node_tag(const Home& home) { return to_hex(home.identity.node).substr(0, 8); }

}  // namespace syncline
