#include "node/server/health_server.h"

#include "node/server/health_check.h"
#include "node/server/http_listener.h"
#include "node/server/http_port.h"

namespace syncline {

constexpr std::chrono::milliseconds kHealthTimeout{3'000};
constexpr std::size_t kHealthOpenFiles = 65536;
// A check stays in memory until it has its verdict, even if its client has hung up.
constexpr std::size_t kMaxWaitingChecks = 4608;
constexpr std::size_t kMaxRememberedChecks = 1024;

// HttpServer may use half of the process's descriptors, so this port gets a quarter. It trusts
// nobody, so all of them are for strangers. One address may have half, because nginx's subrequest
// opens a connection for each request of a burst, and takes a closed one for a failed check.
static HttpLimits health_port_limits() {
  const HttpLimits usual = HttpLimits::within(http_port::raise_open_files(kHealthOpenFiles) / 4);
  const std::size_t all = usual.trusted + usual.strangers;
  return {.trusted = 0, .strangers = all, .per_stranger = all / 2};
}

struct HealthServer::Impl final : HttpListener::Site {
  Impl(Options o, Loop& loop, ControlHandler& handler)
      : options(std::move(o)),
        node(handler),
        listener(
            *this, [&loop](std::function<void()> fn) { loop.post_urgent(std::move(fn)); },
            health_port_limits()) {}

  bool is_own_machine(const std::string&) const override { return false; }
  bool has_token(const http::Request&) const override { return false; }
  http::RequestParser::Keep keeps() const override {
    return http::RequestParser::Keep::request_line;
  }

  void answer(HttpExchange& exchange) override {
    const http::Request& request = exchange.request;
    mark_health_answer(exchange.response, options.tag);
    if (is_health_check(request.method, request.path()))
      return check(exchange,
                   request.path() == "/readyz" ? &ReadyReply::ready : &ReadyReply::healthy);
    reply(exchange, 404, "this port answers only /readyz and /healthz\n");
  }

  static void reply(HttpExchange& exchange, int status, const char* text) {
    exchange.response.status = status;
    exchange.response.set_content(text, "text/plain; charset=utf-8");
  }

  enum class Verdict : std::uint8_t { passed, failed, no_web_server, no_such_folder };
  using Check = std::pair<bool, std::vector<std::string>>;  // is it /readyz, and its folders

  // Runs on the node's loop.
  void judge(const std::string& host, const ReadyRequest& question, bool ReadyReply::* wanted,
             std::function<void(Verdict)> done) {
    node.handle(question, [=, this](const Result<ControlReply>& reply) {
      if (is_no_such_folder(reply)) return done(Verdict::no_such_folder);
      const auto* state = reply ? std::get_if<ReadyReply>(&*reply) : nullptr;
      if (!state || !(state->*wanted)) return done(Verdict::failed);
      options.check_site(host, question.folders, [done](bool is_alive) {
        done(is_alive ? Verdict::passed : Verdict::no_web_server);
      });
    });
  }

  // Beyond the quota a check gets the latest verdict, so that a flood does not fail an honest one.
  void check(HttpExchange& exchange, bool ReadyReply::* wanted) {
    const bool is_readyz = wanted == &ReadyReply::ready;
    const ReadyRequest question = ready_request_of(exchange.request);
    const Check key{is_readyz, question.folders};
    if (!exchange.hold(waiting))
      return tell(exchange, is_readyz, last.contains(key) ? last.at(key) : std::nullopt);
    exchange.ask<Verdict>(
        [this, question, wanted, host = exchange.request.server](
            std::function<void(Verdict)> done) { judge(host, question, wanted, std::move(done)); },
        kHealthTimeout,
        [this, key, &exchange](std::optional<Verdict> verdict) {
          remember(key, verdict);
          tell(exchange, key.first, verdict);
        });
  }

  // Anybody can invent names, but only those of real folders pass.
  void remember(const Check& key, std::optional<Verdict> verdict) {
    const bool is_worth_it = verdict == Verdict::passed && last.size() < kMaxRememberedChecks;
    if (is_worth_it || key.second.empty() || last.contains(key)) last[key] = verdict;
  }

  void tell(HttpExchange& exchange, bool is_readyz, std::optional<Verdict> verdict) {
    if (!verdict) return reply(exchange, 503, "Syncline does not answer\n");
    if (verdict == Verdict::no_such_folder)
      return reply(exchange, kNoSuchFolderStatus, kNoSuchFolderText);
    if (verdict == Verdict::no_web_server)
      return reply(exchange, 503, "the web server does not answer\n");
    if (verdict == Verdict::failed)
      return reply(exchange, 503, is_readyz ? "not ready\n" : "not healthy\n");
    if (is_readyz && !exchange.request.is_peek()) options.on_ready_check();
    reply(exchange, 200, is_readyz ? "ready\n" : "ok\n");
  }

  const Options options;
  ControlHandler& node;
  HttpQuota waiting{kMaxWaitingChecks};
  std::map<Check, std::optional<Verdict>> last;  // listener's thread only
  HttpListener listener;                         // last, because its thread uses the other members
};

HealthServer::HealthServer(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
HealthServer::~HealthServer() = default;

Result<std::unique_ptr<HealthServer>> HealthServer::start(Options options, Loop& loop,
                                                          ControlHandler& handler) {
  auto impl = std::make_unique<Impl>(std::move(options), loop, handler);
  const auto bound = impl->listener.bind(impl->options.listen);
  if (!bound) return std::unexpected(bound.error());
  impl->listener.begin();
  return std::unique_ptr<HealthServer>(new HealthServer(std::move(impl)));
}

}  // namespace syncline
