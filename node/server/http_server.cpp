#include "node/server/http_server.h"

#include <fmt/format.h>
#include <sodium.h>
#include <spdlog/spdlog.h>

#include <atomic>
#include <charconv>
#include <chrono>
#include <optional>

#include "node/server/http_bridge.h"
#include "node/server/http_fetch.h"
#include "node/server/http_listener.h"
#include "node/server/http_reply.h"
#include "node/server/web_page.h"
#include "protocol/address.h"
#include "protocol/limits.h"

namespace syncline {
namespace {

using std::chrono::milliseconds;

constexpr milliseconds kAnswer{3'000};      // a loop that is silent for so long is not healthy
constexpr milliseconds kWaitMargin{1'000};  // allowed beyond a wait's own timeout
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

}  // namespace

struct HttpServer::Impl {
  Impl(const Options& o, ControlHandler& handler, Post post, FileSource* source)
      : options(o),
        bridge(std::make_shared<HttpBridge>(handler, std::move(post))),
        page(bridge, source) {
    if (source) fetch.emplace(*source, bridge);
  }

  using Request = const http::Request&;
  using Response = http::Response&;

  void answer(Request request, Response response) {
    // The loser of a conflict is an upload. As a page, it could read the web page's token.
    response.headers = {{"X-Content-Type-Options", "nosniff"},
                        {"Content-Security-Policy", "sandbox; script-src 'none'"}};
    const std::string path = http::percent_decode(request.path()).value_or("");
    if (!admit(request, path, response)) return;
    if (is_fetch(request)) return fetch->answer(request, response);
    const std::string route =
        fmt::format("{} {}", request.method == "HEAD" ? "GET" : request.method, path);
    if (route == "GET /healthz" || route == "POST /healthz") return health(request, response);
    if (route == "GET /readyz") return ready(request, response);
    if (route == "GET /metrics") return metrics(response);
    if (route == "GET /v1/status") return show(StatusRequest{}, response);
    if (route == "GET /v1/conflicts") return show(ConflictsRequest{}, response);
    if (route == "POST /v1/wait") return wait(request, response);
    if (route == "GET /v1/events") return events(request, response);
    if (route == "GET /") return WebPage::send_page(response);
    if (route == "POST /ui/ask") return page.ask(request, response);
    if (route == "GET /ui/conflict") return page.send_conflict_side(request, response);
    http_reply_error(response, 404, Error::Code::not_found, "no such request; see: man synclined");
  }

  bool is_fetch(Request request) const {
    return fetch && request.path().starts_with(HttpFetch::kPrefix);
  }

  static std::string client_of(Request request) {
    constexpr std::string_view mapped = "::ffff:";
    return request.client.substr(request.client.starts_with(mapped) ? mapped.size() : 0);
  }

  // True for a caller that needs no token. A service mesh hands strangers in from 127.0.0.6.
  bool is_local(Request request) const {
    const std::string host = client_of(request);
    return local.is_loopback() || host == "127.0.0.1" || host == "::1";
  }

  // A web server passes the health checks on for any visitor.
  bool gets_details(Request request) const {
    return is_local(request) && !request.headers.contains("x-forwarded-for");
  }

  // Returns whether the request may be answered. Otherwise the response says why not.
  bool admit(Request request, std::string_view path, Response response) const {
    if (path == "/healthz" || path == "/readyz") return true;
    const bool open = is_local(request);
    if (is_fetch(request) && (open || client_of(request) == local.host)) return true;
    const std::string header = request.header("authorization");
    constexpr std::string_view scheme = "Bearer ";
    const std::string token = header.starts_with(scheme) ? header.substr(scheme.size()) : "";
    const bool of_page = path.starts_with("/ui/");
    if (!of_page && !token.empty() && same_secret(token, options.token)) return true;
    if (!is_own_host(request.header("host"), local)) {
      http_reply_error(response, 403, Error::Code::refused,
                       "unknown Host: use the numeric address or localhost, or send the token from "
                       "the file http-token");
      return false;
    }
    // These name files in directories that other users of this machine cannot list.
    const bool is_private = path == "/v1/events" || path == "/v1/conflicts";
    if (of_page ? page.knows(token) : path == "/" || (open && !is_private)) return true;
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

  void health(Request request, Response response) {
    const auto reply = bridge->ask(ReadyRequest{}, kAnswer);
    const auto* state = reply && *reply ? std::get_if<ReadyReply>(&**reply) : nullptr;
    response.status = state && state->healthy ? 200 : 503;
    response.headers["Syncline-Node"] = options.tag;
    response.set_content(!state           ? "the node does not answer\n"
                         : state->healthy ? "ok\n"
                                          : told(request, "not healthy", state->unhealthy),
                         kText);
  }

  void ready(Request request, Response response) {
    const auto reply = bridge->ask(ReadyRequest{}, kAnswer);
    const auto* state = reply && *reply ? std::get_if<ReadyReply>(&**reply) : nullptr;
    response.status = state && state->ready ? 200 : 503;
    if (!state) return response.set_content("the node does not answer\n", kText);
    std::string text = state->ready
                           ? std::string(state_name(state->state)) + "\n"
                           : told(request, "not ready",
                                  fmt::format("{}: {}", state_name(state->state), state->reason));
    if (gets_details(request)) {
      for (const FolderBehind& f : state->folders)
        text += fmt::format("{}: {} changes, {} s behind\n", as_utf8(f.name), f.changes, f.seconds);
      text += fmt::format("{} changes not heard of yet\n", state->missing);
    }
    response.set_content(text, kText);
  }

  void metrics(Response response) {
    const auto reply = bridge->ask(StatusRequest{}, kAnswer);
    const auto* status = reply && *reply ? std::get_if<StatusReply>(&**reply) : nullptr;
    if (!status) return http_reply_silent(response);
    response.set_content(
        metrics_text(*status, fetch ? fetch->requests() : std::vector<FileRequests>{}),
        "text/plain; version=0.0.4; charset=utf-8");
  }

  void show(const ControlRequest& request, Response response, milliseconds patience = kAnswer) {
    const auto reply = bridge->ask(request, patience);
    if (!reply) return http_reply_silent(response);
    if (!*reply)
      return http_reply_error(response, http_status_of(reply->error().code), reply->error().code,
                              reply->error().message);
    std::string text = json_text(**reply);
    if (text.size() > limits::control_reply_bytes)
      return http_reply_error(response, 500, Error::Code::full,
                              "the answer is too long to be sent");
    response.set_content(text + "\n", kJson);
  }

  void events(Request request, Response response) {
    const auto wanted = parse_events_query(request);
    if (!wanted)
      return http_reply_error(response, 400, wanted.error().code, wanted.error().message);
    const HttpPermit permit(event_clients, kMaxEventClients);
    if (!permit.got())
      return http_reply_error(response, 503, Error::Code::busy,
                              "too many clients wait for events; try again");
    show(*wanted, response, kAnswer + milliseconds(wanted->timeout_ms));
  }

  void wait(Request request, Response response) {
    const auto wanted = parse_wait(request.body);
    if (!wanted)
      return http_reply_error(response, 400, wanted.error().code, wanted.error().message);
    const HttpPermit permit(waits, limits::http_waits);
    if (!permit.got())
      return http_reply_error(response, 503, Error::Code::busy,
                              "too many waits at once; try again");
    const auto reply = bridge->ask(*wanted, milliseconds(wanted->timeout_ms) + kWaitMargin);
    if (!reply) return http_reply_silent(response);
    if (!*reply)
      return http_reply_error(response, http_status_of(reply->error().code), reply->error().code,
                              reply->error().message);
    const auto* result = std::get_if<WaitReply>(&**reply);
    response.status = result && result->done ? 200 : result && !result->never.empty() ? 409 : 504;
    response.set_content(json_text(**reply) + "\n", kJson);
  }

  Status listen() {
    const auto address = parse_address(options.listen);
    if (!address) return fail(Error::Code::invalid, "http: " + address.error().message);
    const auto bound = server.bind(*address);
    if (!bound) return tl::unexpected(bound.error());
    local = *bound;
    server.begin();
    if (!local.is_wildcard() && local.host != "127.0.0.1" && local.host != "localhost")
      add_loopback();
    return {};
  }

  // The web server and the application ask there, whatever other address is set.
  void add_loopback() {
    loopback.emplace([this](Request request, Response response) { answer(request, response); });
    if (const auto bound = loopback->bind({"127.0.0.1", local.port}); !bound)
      return spdlog::warn("HTTP is only at {}: {}", local.text(), bound.error().message);
    loopback->begin();
  }

  Options options;
  Address local;
  std::shared_ptr<HttpBridge> bridge;
  WebPage page;
  std::optional<HttpFetch> fetch;
  std::atomic<std::size_t> waits{0}, event_clients{0};
  HttpListener server{[this](Request request, Response response) { answer(request, response); }};
  std::optional<HttpListener> loopback;
};

HttpServer::HttpServer(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}

Result<std::unique_ptr<HttpServer>> HttpServer::start(const Options& options,
                                                      ControlHandler& handler, Post post,
                                                      FileSource* files) {
  auto impl = std::make_unique<Impl>(options, handler, std::move(post), files);
  if (const Status bound = impl->listen(); !bound) return tl::unexpected(bound.error());
  return std::unique_ptr<HttpServer>(new HttpServer(std::move(impl)));
}

HttpServer::~HttpServer() {
  impl_->bridge->close();
  impl_->server.end();
  impl_->loopback.reset();
}

UiReply HttpServer::open_page() { return impl_->page.open(impl_->local); }

std::string HttpServer::local_address() const { return impl_->local.text(); }

}  // namespace syncline
