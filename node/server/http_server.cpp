#include "node/server/http_server.h"

#include <fmt/format.h>
#include <httplib.h>
#include <sodium.h>

#include <atomic>
#include <cerrno>
#include <charconv>
#include <chrono>
#include <optional>

#include "node/server/http_bridge.h"
#include "node/server/http_file.h"
#include "node/server/http_listener.h"
#include "node/server/http_reply.h"
#include "node/server/tcp_socket.h"
#include "node/server/web_page.h"
#include "protocol/address.h"
#include "protocol/limits.h"

namespace syncline {
namespace {

using std::chrono::milliseconds;

constexpr milliseconds kAnswer{3'000};      // a loop that is silent for so long is not healthy
constexpr milliseconds kWaitMargin{1'000};  // allowed beyond a wait's own timeout
// Per connection; the kernel doubles it. It is large enough for a balancer on the LAN, and small
// enough to show a slow reader's progress before the timeout.
constexpr int kSendBufferBytes = 128 * 1024;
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

Result<EventsRequest> parse_events_query(const httplib::Request& request) {
  const auto read = [&](const char* name, std::uint64_t& into) {
    const std::string text = request.get_param_value(name);
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), into);
    return !request.has_param(name) || (error == std::errc{} && end == text.data() + text.size());
  };
  EventsRequest events;
  if (request.get_param_value("since") != "now" && !read("since", events.since.emplace()))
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
    if (source) files = std::make_unique<HttpFiles>(*source, bridge);
  }

  using Request = const httplib::Request&;
  using Response = httplib::Response&;

  void configure() {
    // The library's default is SO_REUSEPORT: a second node would share the port in silence.
    server.set_socket_options([](socket_t s) {
      tcp::claim_port(s);
      ::setsockopt(s, SOL_SOCKET, SO_SNDBUF, reinterpret_cast<const char*>(&kSendBufferBytes),
                   sizeof kSendBufferBytes);
    });
    server.set_payload_max_length(limits::control_request_bytes);
    server.set_tcp_nodelay(true);
    server.set_pre_routing_handler([this](Request q, Response r) {
      // The library's own variable, const only for handlers.
      auto& request = const_cast<httplib::Request&>(q);
      const auto admitted = admit(q, r);
      if (admitted == httplib::Server::HandlerResponse::Unhandled && is_fetch(q)) {
        request.ranges.clear();
        files->answer_fetch(q, r);
        return httplib::Server::HandlerResponse::Handled;
      }
      if (admitted == httplib::Server::HandlerResponse::Handled || !files ||
          !HttpFiles::is_of(q.target)) {
        request.ranges.clear();  // httplib would repeat the answer for each range
        return admitted;
      }
      // Avoids a route: matching its pattern is slow, and a route does not see the raw target.
      files->answer(request, r);
      return httplib::Server::HandlerResponse::Handled;
    });
    server.set_post_routing_handler([](Request, Response r) {
      // The library's "Content-Length: 0" would say that the file is empty now.
      if (r.status == 304) r.headers.erase("Content-Length");
      // Uploads have the origin of the web page. Their scripts could read its token.
      r.set_header("X-Content-Type-Options", "nosniff");
      if (!r.has_header("Content-Security-Policy"))
        r.set_header("Content-Security-Policy", "sandbox; script-src 'none'");
    });
  }

  void add_routes() {
    server.Get("/healthz", [this](Request q, Response r) { health(q, r); });
    server.Get("/readyz", [this](Request q, Response r) { ready(q, r); });
    server.Get("/metrics", [this](Request, Response r) { metrics(r); });
    server.Get("/v1/status", [this](Request, Response r) { show(StatusRequest{}, r); });
    server.Get("/v1/conflicts", [this](Request, Response r) { show(ConflictsRequest{}, r); });
    server.Post("/v1/wait", [this](Request q, Response r) { wait(q, r); });
    server.Get("/v1/events", [this](Request q, Response r) { events(q, r); });
    server.Get("/", [](Request, Response r) { WebPage::send_page(r); });
    server.Post("/ui/ask", [this](Request q, Response r) { page.ask(q, r); });
    server.Get("/ui/conflict", [this](Request q, Response r) { page.send_conflict_side(q, r); });
  }

  bool is_fetch(Request request) const {
    return files && request.target.starts_with(HttpFiles::kFetchPrefix);
  }

  // A web server passes the health checks on for any visitor.
  bool gets_details(Request request) const {
    return open && !request.has_header("X-Forwarded-For");
  }

  bool is_from_this_machine(Request request) const {
    std::string host = request.remote_addr;
    if (constexpr std::string_view mapped = "::ffff:"; host.starts_with(mapped))
      host.erase(0, mapped.size());
    return host == local.host || Address{host, 0}.is_loopback();
  }

  httplib::Server::HandlerResponse admit(Request request, Response response) const {
    using enum httplib::Server::HandlerResponse;
    const std::string& path = request.path;
    if (path == "/healthz" || path == "/readyz") return Unhandled;
    if (is_fetch(request) && (open || is_from_this_machine(request))) return Unhandled;
    const std::string header = request.get_header_value("Authorization");
    constexpr std::string_view scheme = "Bearer ";
    const std::string token = header.starts_with(scheme) ? header.substr(scheme.size()) : "";
    const bool of_page = path.starts_with("/ui/");
    if (!of_page && !token.empty() && same_secret(token, options.token)) return Unhandled;
    if (!is_own_host(request.get_header_value("Host"), local)) {
      http_reply_error(response, 403, Error::Code::refused,
                       "unknown Host: use the numeric address or localhost, or send the token from "
                       "the file http-token");
      return Handled;
    }
    // These name files in directories that other users of this machine cannot list.
    const bool is_private = path == "/v1/events" || path == "/v1/conflicts";
    if (of_page ? page.knows(token) : path == "/" || (open && !is_private)) return Unhandled;
    http_reply_error(
        response, 401, Error::Code::refused,
        of_page ? "open the address that `syncline ui` prints"
                : "send \"Authorization: Bearer\" with the token from the file http-token");
    response.set_header("WWW-Authenticate", "Bearer");
    return Handled;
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
        metrics_text(*status, files ? files->requests() : std::vector<FileRequests>{}),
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

  Status bind() {
    const auto address = parse_address(options.listen);
    if (!address) return fail(Error::Code::invalid, "http: " + address.error().message);
    open = address->is_loopback();
    local = *address;
    errno = 0;
    if (address->port == 0) {
      const int port = server.bind_to_any_port(address->host.c_str());
      if (port > 0) local.port = static_cast<std::uint16_t>(port);
    } else if (!server.bind_to_port(address->host.c_str(), address->port)) {
      local.port = 0;
    }
    const int error = tcp::last_error();
    if (local.port == 0)
      return fail(error == UV_EADDRINUSE ? Error::Code::busy : Error::Code::io,
                  error == UV_EADDRINUSE
                      ? fmt::format("http: {} is in use by another program; choose another with "
                                    "--http or in config.toml",
                                    address->text())
                      : fmt::format("http: cannot listen on {}: {}", address->text(),
                                    error ? uv_strerror(error) : "no such host"));
    return {};
  }

  Options options;
  bool open = false;  // bound to loopback: no token wanted
  Address local;
  std::shared_ptr<HttpBridge> bridge;
  WebPage page;
  std::unique_ptr<HttpFiles> files;
  std::atomic<std::size_t> waits{0}, event_clients{0};
  HttpListener server;
};

HttpServer::HttpServer(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}

Result<std::unique_ptr<HttpServer>> HttpServer::start(const Options& options,
                                                      ControlHandler& handler, Post post,
                                                      FileSource* files) {
  auto impl = std::make_unique<Impl>(options, handler, std::move(post), files);
  impl->configure();
  impl->add_routes();
  if (const Status bound = impl->bind(); !bound) return tl::unexpected(bound.error());
  impl->server.begin();
  return std::unique_ptr<HttpServer>(new HttpServer(std::move(impl)));
}

HttpServer::~HttpServer() {
  impl_->bridge->close();
  impl_->server.end();
}

UiReply HttpServer::open_page() { return impl_->page.open(impl_->local); }

std::string HttpServer::local_address() const { return impl_->local.text(); }

}  // namespace syncline
