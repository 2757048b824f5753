#include "node/server/http_server.h"

#include <fmt/format.h>
#include <sodium.h>
#include <spdlog/spdlog.h>

#include <charconv>
#include <chrono>
#include <optional>

#include "node/server/health_check.h"
#include "node/server/http_barrier.h"
#include "node/server/http_fetch.h"
#include "node/server/http_listener.h"
#include "node/server/http_port.h"
#include "node/server/http_reply.h"
#include "node/server/public_view.h"
#include "node/server/web_page.h"
#include "protocol/address.h"
#include "protocol/limits.h"
#include "protocol/text/plural.h"

namespace syncline {
namespace {

using std::chrono::milliseconds;

constexpr milliseconds kAnswer{3'000};      // a loop that is silent for so long is not healthy
constexpr milliseconds kWaitMargin{1'000};  // allowed beyond a wait's own timeout
constexpr milliseconds kHandOver{60'000};
constexpr std::size_t kMaxEventClients = 16;
constexpr const char* kJson = "application/json";
constexpr const char* kText = "text/plain; charset=utf-8";

bool same_secret(std::string_view a, std::string_view b) {
  return a.size() == b.size() && sodium_memcmp(a.data(), b.data(), a.size()) == 0;
}

// A foreign site can point its name at this machine (DNS rebinding), and then read the answers in
// an administrator's browser. It cannot do that with a numeric address or with "localhost".
bool is_own_host(std::string_view header, const Address& local) {
  const std::string_view host = header.substr(0, header.find(':'));
  return host.starts_with('[') || host.find_first_not_of("0123456789.") == std::string_view::npos ||
         host == "localhost" || host == local.host;
}

Result<EventsRequest> parse_events_query(const http::Request& request) {
  const auto read = [&](const char* name, std::uint64_t& into) {
    const std::string text = request.parameter(name).value_or("");
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), into);
    return !request.parameter(name) || (error == std::errc{} && end == text.data() + text.size());
  };
  EventsRequest events;
  if (request.parameter("since") != "now" && !read("since", events.since.emplace()))
    return fail(Error::Code::invalid, "since must be the cursor of an event, or \"now\"");
  if (!read("timeout_ms", events.timeout_ms) || events.timeout_ms > limits::events_timeout_ms)
    return fail(Error::Code::invalid,
                fmt::format("timeout_ms must be a number up to {}", limits::events_timeout_ms));
  return events;
}

// Returns the loopback addresses that get a listener beside the configured one. The web server and
// the application ask there, whatever other address is set.
std::vector<std::string> loopbacks_beside(const Address& address) {
  if (address.host == "127.0.0.1" || address.host == "localhost") return {};
  if (address.host == "::") return {"127.0.0.1", "::1"};
  return {"127.0.0.1"};
}

std::string bearer_token(const http::Request& request) {
  const std::string header = request.header("authorization");
  constexpr std::string_view scheme = "Bearer ";
  return header.starts_with(scheme) ? header.substr(scheme.size()) : "";
}

// Returns the node's reply, or null after writing the error into the response.
const ControlReply* reply_or_error(const HttpExchange::ControlOutcome& outcome,
                                   http::Response& response) {
  if (outcome && *outcome) return &**outcome;
  if (outcome) {
    const Error& error = outcome->error();
    http_reply_error(response, http_status_of(error.code), error.code, error.message);
  } else {
    http_reply_silent(response);
  }
  return nullptr;
}

}  // namespace

struct HttpServer::Impl final : HttpListener::Site {
  Impl(const Options& o, ControlHandler& handler, FileSource* source)
      : options(o), node(handler), page(handler, source) {
    if (source) fetch.emplace(*source);
  }

  using Request = const http::Request&;
  using Response = http::Response&;
  using Outcome = const HttpExchange::ControlOutcome&;

  void answer(HttpExchange& exchange) override {
    Request request = exchange.request;
    Response response = exchange.response;
    // A version's contents are an upload. As a page, they could read the web page's token.
    response.headers = {{"X-Content-Type-Options", "nosniff"},
                        {"Content-Security-Policy", "sandbox; script-src 'none'"}};
    const std::string path = http::percent_decode(request.path()).value_or("");
    if (is_barrier(request)) response.headers["Syncline-Node"] = options.tag;
    if (!admit(request, path, response)) return;
    if (is_barrier(request)) return barrier->answer(exchange);
    if (is_fetch(request)) return fetch->answer(exchange);
    const std::string route =
        fmt::format("{} {}", request.method == "HEAD" ? "GET" : request.method, path);
    if (is_health_check(request.method, path))
      return ask(exchange, ready_request_of(request),
                 path == "/readyz" ? &Impl::ready : &Impl::health);
    if (route == "GET /metrics") return ask(exchange, StatusRequest{}, &Impl::metrics);
    if (route == "GET /v1/status") return ask(exchange, StatusRequest{}, &Impl::show);
    if (route == "GET /v1/conflicts") return ask(exchange, ConflictsRequest{}, &Impl::show);
    if (route == "POST /v1/wait") return wait(exchange);
    if (route == "POST /v1/handover" && options.hand_over) return hand_over(exchange);
    if (route == "GET /v1/events") return events(exchange);
    if (route == "GET /") return WebPage::send_page(response);
    if (route == "POST /ui/ask") return page.ask(exchange);
    if (route == "GET /ui/conflict") return page.send_conflict_side(exchange);
    if (route == "GET /ui/version") return page.send_version(exchange);
    http_reply_error(response, 404, Error::Code::not_found, "no such request; see: man synclined");
  }

  bool is_fetch(Request request) const {
    return fetch && request.path().starts_with(HttpFetch::kPrefix);
  }

  bool is_barrier(Request request) const { return barrier && request.path() == HttpBarrier::kPath; }

  // True for a caller that needs no token. A service mesh hands strangers in from 127.0.0.6.
  bool is_local(const std::string& client) const {
    return local.is_loopback() || client == "127.0.0.1" || client == "::1";
  }

  bool is_own_machine(const std::string& client) const override {
    return is_local(client) || client == local.host;
  }

  bool has_token(Request request) const override {
    const std::string token = bearer_token(request);
    return !token.empty() && same_secret(token, options.token);
  }

  // A web server passes the health checks on for any visitor, and not always with X-Forwarded-For.
  // So its lines add a query. The visitor can append to that, which is why it is not parsed.
  bool gets_details(Request request) const {
    const std::string query = request.target.substr(request.path().size());
    return is_local(request.client) && !request.headers.contains("x-forwarded-for") &&
           (query.empty() || query == "?peek" || query.starts_with("?folder="));
  }

  // Returns whether the request may be answered. Otherwise the response says why not.
  bool admit(Request request, std::string_view path, Response response) const {
    if (path == "/healthz" || path == "/readyz") return true;
    if ((is_fetch(request) || is_barrier(request)) && is_own_machine(request.client)) return true;
    const bool of_page = path.starts_with("/ui/");
    if (!of_page && has_token(request)) return true;
    if (!is_own_host(request.header("host"), local)) {
      http_reply_error(response, 403, Error::Code::refused,
                       "unknown Host: use the numeric address or localhost, or send the token from "
                       "the file http-token");
      return false;
    }
    // These name files in directories that other users of this machine cannot list.
    const bool is_private = path == "/v1/events" || path == "/v1/conflicts";
    const bool is_open = path == "/" || (is_local(request.client) && !is_private);
    if (of_page ? page.knows(bearer_token(request)) : is_open) return true;
    http_reply_error(
        response, 401, Error::Code::refused,
        of_page ? "open the address that `syncline ui` prints"
                : "send \"Authorization: Bearer\" with the token from the file http-token");
    response.headers["WWW-Authenticate"] = "Bearer";
    return false;
  }

  // Adds the reason only on loopback. Remote clients get one word.
  std::string told(Request request, const char* word, const std::string& why) const {
    return word + (gets_details(request) && !why.empty() ? ": " + as_utf8(why) : std::string()) +
           "\n";
  }

  // Asks the node, and has `write` turn the outcome into the response.
  void ask(HttpExchange& exchange, ControlRequest question,
           void (Impl::*write)(Request, Outcome, Response), milliseconds timeout = kAnswer) {
    exchange.ask_control(
        node, std::move(question), timeout, [this, write, &exchange](Outcome reply) {
          (this->*write)(exchange.request, visible_to(exchange.request, reply), exchange.response);
        });
  }

  HttpExchange::ControlOutcome visible_to(Request request, Outcome outcome) const {
    if (!outcome || has_token(request)) return outcome;
    return public_view(*outcome);
  }

  void no_such_folder(Response response) const {
    response.status = kNoSuchFolderStatus;
    mark_health_answer(response, options.tag);
    response.set_content(kNoSuchFolderText, kText);
  }

  void health(Request request, Outcome reply, Response response) {
    if (reply && is_no_such_folder(*reply)) return no_such_folder(response);
    const auto* state = reply && *reply ? std::get_if<ReadyReply>(&**reply) : nullptr;
    response.status = state && state->healthy ? 200 : 503;
    mark_health_answer(response, options.tag);
    response.set_content(!state           ? "Syncline does not answer\n"
                         : state->healthy ? "ok\n"
                                          : told(request, "not healthy", state->unhealthy),
                         kText);
  }

  void ready(Request request, Outcome reply, Response response) {
    if (reply && is_no_such_folder(*reply)) return no_such_folder(response);
    const auto* state = reply && *reply ? std::get_if<ReadyReply>(&**reply) : nullptr;
    response.status = state && state->ready ? 200 : 503;
    mark_health_answer(response, options.tag);
    if (!state) return response.set_content("Syncline does not answer\n", kText);
    if (state->ready && !request.is_peek()) options.on_ready_check();
    std::string text = state->ready ? std::string(state_name(state->state)) + "\n"
                                    : told(request, "not ready",
                                           state_text(state_name(state->state), state->reason));
    if (gets_details(request)) {
      for (const FolderBehind& f : state->folders)
        text += fmt::format("{}: {}, {} s behind\n", as_utf8(f.name), counted(f.changes, "change"),
                            f.seconds);
      text += fmt::format("{} still to be received\n", counted(state->missing, "change"));
    }
    response.set_content(text, kText);
  }

  void metrics(Request, Outcome reply, Response response) {
    const auto* status = reply && *reply ? std::get_if<StatusReply>(&**reply) : nullptr;
    if (!status) return http_reply_silent(response);
    response.set_content(
        metrics_text(*status, fetch ? fetch->requests() : std::vector<FileRequests>{}),
        "text/plain; version=0.0.4; charset=utf-8");
  }

  void show(Request, Outcome outcome, Response response) {
    const ControlReply* reply = reply_or_error(outcome, response);
    if (!reply) return;
    std::string text = json_text(*reply);
    if (text.size() > limits::control_reply_bytes)
      return http_reply_error(response, 500, Error::Code::full,
                              "the answer is too long to be sent");
    response.set_content(text + "\n", kJson);
  }

  void events(HttpExchange& exchange) {
    const auto wanted = parse_events_query(exchange.request);
    if (!wanted)
      return http_reply_error(exchange.response, 400, wanted.error().code, wanted.error().message);
    if (!exchange.hold(event_clients))
      return http_reply_error(exchange.response, 503, Error::Code::busy,
                              "too many clients wait for events; try again");
    ask(exchange, *wanted, &Impl::show, kAnswer + milliseconds(wanted->timeout_ms));
  }

  void wait(HttpExchange& exchange) {
    const auto wanted = parse_wait(exchange.request.body);
    if (!wanted)
      return http_reply_error(exchange.response, 400, wanted.error().code, wanted.error().message);
    if (!exchange.hold(waits))
      return http_reply_error(exchange.response, 503, Error::Code::busy,
                              "too many waits at once; try again");
    ask(exchange, *wanted, &Impl::waited, milliseconds(wanted->timeout_ms) + kWaitMargin);
  }

  void waited(Request, Outcome outcome, Response response) {
    const ControlReply* reply = reply_or_error(outcome, response);
    if (!reply) return;
    const auto* result = std::get_if<WaitReply>(reply);
    response.status = result && result->done ? 200 : result && !result->never.empty() ? 409 : 504;
    response.set_content(json_text(*reply) + "\n", kJson);
  }

  void hand_over(HttpExchange& exchange) {
    Response response = exchange.response;
    if (!exchange.hold(hand_overs))
      return http_reply_error(response, 503, Error::Code::busy,
                              "too many hand-overs at once; try again");
    exchange.ask<Result<ControlReply>>(
        [this](ControlAnswer done) { options.hand_over(kHandOver.count(), std::move(done)); },
        kHandOver + kWaitMargin,
        [this, &exchange, &response](Outcome outcome) {
          const auto visible = visible_to(exchange.request, outcome);
          const ControlReply* reply = reply_or_error(visible, response);
          if (!reply) return;
          const bool done = std::get<DrainReply>(*reply).done;
          response.status = done ? 200 : 504;
          response.set_content(done ? "handed over\n" : "not handed over\n", kText);
        });
  }

  Status listen(const Post& post, BarrierSource* barriers) {
    const auto address = parse_address(options.listen);
    if (!address) return fail(Error::Code::invalid, "http: " + address.error().message);
    const std::vector<std::string> loopbacks = loopbacks_beside(*address);
    const std::size_t files =
        std::min(options.open_files, http_port::raise_open_files(options.open_files));
    const std::size_t sockets = loopbacks.size() + (options.socket.empty() ? 1 : 2);
    const auto each = HttpLimits::within(files / 2 / sockets);
    // The last quarter stays free for health checks.
    if (barriers) barrier.emplace(*barriers, each.trusted * 3 / 4);
    const auto bound = listeners.emplace_back(*this, post, each).bind(*address);
    if (!bound) return std::unexpected(bound.error());
    local = page_address = *bound;
    if (!local.is_wildcard() || listeners.front().share_port())
      for (const std::string& host : loopbacks) add_loopback(host, post, each);
    if (!options.socket.empty()) {
      const Status made = listeners.emplace_back(*this, post, each).bind_path(options.socket);
      if (!made) return made;
    }
    for (HttpListener& listener : listeners) listener.begin();
    return {};
  }

  void add_loopback(const std::string& host, const Post& post, HttpLimits each) {
    const auto bound =
        listeners.emplace_back(*this, post, each).bind({host, local.port}, local.is_wildcard());
    if (bound && !local.is_wildcard() && !local.is_loopback()) page_address = *bound;
    if (bound) return;
    listeners.pop_back();
    if (!local.is_wildcard())  // a wildcard still serves loopback, within a budget of its own
      spdlog::warn("HTTP is only at {}: {}", local.text(), bound.error().message);
  }

  const Options options;
  ControlHandler& node;
  Address local;
  Address page_address;  // on loopback if possible, because the page's token is not encrypted
  WebPage page;
  std::optional<HttpFetch> fetch;
  std::optional<HttpBarrier> barrier;
  HttpQuota waits{limits::http_waits};
  HttpQuota hand_overs{limits::http_waits};
  HttpQuota event_clients{kMaxEventClients};
  std::list<HttpListener> listeners;
};

HttpServer::HttpServer(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}

Result<std::unique_ptr<HttpServer>> HttpServer::start(const Options& options,
                                                      ControlHandler& handler, Post post,
                                                      FileSource* files, BarrierSource* barriers) {
  auto impl = std::make_unique<Impl>(options, handler, files);
  if (const Status bound = impl->listen(post, barriers); !bound)
    return std::unexpected(bound.error());
  return std::unique_ptr<HttpServer>(new HttpServer(std::move(impl)));
}

HttpServer::~HttpServer() { impl_->listeners.clear(); }  // their threads use all the rest

UnansweredBarriers HttpServer::unanswered_barriers() const {
  return impl_->barrier ? impl_->barrier->unanswered() : UnansweredBarriers{};
}

UiReply HttpServer::open_page() { return impl_->page.open(impl_->page_address); }

std::string HttpServer::local_address() const { return impl_->local.text(); }

}  // namespace syncline
