#include "node/relay/relay.h"

#include <spdlog/spdlog.h>

#include <filesystem>
#include <utility>

#include "node/relay/socket_client.h"
#include "node/server/http_barrier.h"
#include "node/server/http_fetch.h"
#include "node/server/http_listener.h"
#include "node/server/http_port.h"
#include "node/server/http_reply.h"
#include "protocol/limits.h"

namespace syncline {
namespace {

constexpr std::chrono::milliseconds kRetryPause{100};
// The node has a deadline for each kind of request. This one only outlasts them.
constexpr std::chrono::milliseconds kRelayTimeout{2 * limits::wait_timeout_ms};
constexpr std::size_t kRelayOpenFiles = 65536;
constexpr std::size_t kMaxRelayed = 4096;

using Relayed = std::optional<http::Response>;

bool has_failed(const Relayed& response) { return !response || response->status >= 503; }

// A node that has just started has no links yet. It then answers 503 or 504, or refuses a wait.
bool may_lack_links(const http::Request& request, const Relayed& response) {
  return has_failed(response) || (request.path() == "/v1/wait" && response->status == 403);
}

// True for a request that may be sent twice, and whose caller waits for many seconds.
bool may_be_held(const http::Request& request) {
  if (request.path() == HttpBarrier::kPath) return visit_of(request).may_wait_long;
  return request.path().starts_with(HttpFetch::kPrefix) || request.path() == "/v1/wait";
}

class Relay final : private HttpListener::Site {
 public:
  explicit Relay(const RelayOptions& options) : options_(options), node_(options.socket) {}
  Status run();

 private:
  // These four run on the listener's thread, is_restarting() on both.
  bool is_own_machine(const std::string& client) const override {
    return client == "127.0.0.1" || client == "::1";
  }
  bool has_token(const http::Request&) const override { return false; }
  void answer(HttpExchange& exchange) override;
  void respond(HttpExchange& exchange, const Relayed& response) const;
  bool is_restarting() const;

  void pass_on(const http::Request& request, Clock::time_point hold_until,
               const SocketClient::Answer& answer);
  void retry(std::function<void()> attempt);
  void hand_over();

  const RelayOptions options_;
  SocketClient node_;
  HttpQuota relayed_{kMaxRelayed};
  Loop loop_;
  std::vector<std::function<void()>> retries_;  // at most one for each permit, and the hand-over
  Loop::Alarm& retry_alarm_ = loop_.alarm([this] {
    for (const auto& attempt : std::exchange(retries_, {})) attempt();
  });
  Loop::Alarm& grace_alarm_ = loop_.alarm([this] { loop_.stop(); });
  enum class Phase : std::uint8_t { running, handing_over, handed_over };
  Phase phase_ = Phase::running;
};

Status Relay::run() {
  const auto post = [this](std::function<void()> fn) { loop_.post(std::move(fn)); };
  HttpListener listener(*this, post,
                        HttpLimits::within(http_port::raise_open_files(kRelayOpenFiles) / 2));
  auto bound = listener.bind({"::", options_.port});
  if (!bound) bound = listener.bind({"0.0.0.0", options_.port});  // a kernel without IPv6
  if (!bound) return std::unexpected(bound.error());
  loop_.on_stop_signal([this](Loop::StopSignal) {
    if (phase_ != Phase::running) return;
    phase_ = Phase::handing_over;
    grace_alarm_.set(Clock::now() + std::chrono::seconds(options_.grace_s));
    hand_over();
  });
  listener.begin();
  spdlog::info("relaying {} to {}", bound->text(), options_.socket);
  loop_.run();
  if (phase_ == Phase::handed_over) return {};
  return fail(Error::Code::timed_out,
              "not handed over: no other server has confirmed this machine's files; keep the "
              "machine until `syncline status` shows nothing behind");
}

// The node makes its socket when it starts, and removes it when it stops. Both date the directory.
bool Relay::is_restarting() const {
  namespace fs = std::filesystem;
  std::error_code error;
  const auto changed = fs::last_write_time(fs::path(options_.socket).parent_path(), error);
  return !error &&
         fs::file_time_type::clock::now() - changed < std::chrono::seconds(options_.hold_s);
}

void Relay::answer(HttpExchange& exchange) {
  http::Request request = exchange.request;
  if (!is_own_machine(request.client)) {
    if (request.path() != "/readyz" && request.path() != "/healthz")
      return http_reply_error(exchange.response, 403, Error::Code::refused, "ask at 127.0.0.1");
    request.headers["x-forwarded-for"] = request.client;  // the node then gives no details
  }
  if (!exchange.hold(relayed_)) return respond(exchange, std::nullopt);
  const std::chrono::seconds hold(may_be_held(request) ? options_.hold_s : 0);
  exchange.ask<Relayed>([this, request, until = Clock::now() + hold](
                            const SocketClient::Answer& done) { pass_on(request, until, done); },
                        kRelayTimeout,
                        [this, &exchange](const std::optional<Relayed>& response) {
                          respond(exchange, response.value_or(std::nullopt));
                        });
}

void Relay::respond(HttpExchange& exchange, const Relayed& response) const {
  using Outcome = BarrierResult::Outcome;
  if (exchange.request.path() == HttpBarrier::kPath && has_failed(response)) {
    const Visit visit = visit_of(exchange.request);
    const bool is_upload = needs_the_node(exchange.request);
    if (is_upload && !visit.may_wait_long && is_restarting())
      return write_barrier(exchange, {Outcome::ask_again, ""});
    if (!is_upload && !response) return write_barrier(exchange, {Outcome::stale, ""});
  }
  if (!response) return http_reply_silent(exchange.response);
  exchange.response = *response;
}

void Relay::pass_on(const http::Request& request, Clock::time_point hold_until,
                    const SocketClient::Answer& answer) {
  node_.send(loop_, request, [=, this](Relayed response) {
    if (may_lack_links(request, response) && Clock::now() < hold_until && is_restarting())
      return retry([=, this] { pass_on(request, hold_until, answer); });
    answer(std::move(response));
  });
}

void Relay::retry(std::function<void()> attempt) {
  if (retries_.empty()) retry_alarm_.set(Clock::now() + kRetryPause);
  retries_.push_back(std::move(attempt));
}

// A drain of the machine evicts the site's pods, but not the node. Nothing tells the node that its
// disk may go next, so each pod waits for its own last uploads.
void Relay::hand_over() {
  const http::Request request{"POST", "/v1/handover", {{"host", "localhost"}}, "", ""};
  node_.send(loop_, request, [this](const Relayed& response) {
    if (!response || response->status != 200) return retry([this] { hand_over(); });
    spdlog::info("handed over: another server has all files of this machine");
    phase_ = Phase::handed_over;
    loop_.stop();
  });
}

}  // namespace

Status run_relay(const RelayOptions& options) { return Relay(options).run(); }

}  // namespace syncline
