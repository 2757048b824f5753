#include "node/server/http_barrier.h"

#include <xxhash.h>

#include <algorithm>
#include <charconv>

#include "node/server/http_forwarded.h"
#include "node/server/web_probe.h"
#include "protocol/text/ascii.h"

namespace syncline {
namespace {

// A barrier without a place has the time that the core needs for a visitor who has not moved.
constexpr std::chrono::milliseconds kCrowdedTimeout{250};
constexpr std::size_t kAddressesToFill = 8;
constexpr std::uint64_t kUploadBytes = 64 * 1024;
constexpr std::string_view kRefusedAgent = "syncline-lb-check/refuse";
constexpr std::size_t kAgentBytes = 200;  // the hooks for PHP and Apache send as many

// A length that is no number, such as "chunked", is unknown.
bool is_large_or_unknown(const std::string& length) {
  if (length.empty()) return false;
  std::uint64_t bytes = 0;
  const auto [end, error] = std::from_chars(length.data(), length.data() + length.size(), bytes);
  return error != std::errc{} || end != length.data() + length.size() || bytes >= kUploadBytes;
}

bool is_type_of_file(std::string_view type) {
  for (const std::string_view family : {"multipart/", "image/", "audio/", "video/"}) {
    if (type.starts_with(family)) return true;
  }
  return type.find("octet-stream") != std::string_view::npos;
}

// What a hook says about the client's request.
struct Described {
  std::string method, length, type, agent;
  http::Forwarded sender;
};

// nginx's auth_request and Caddy's forward_auth describe the request in one header, which keeps
// their configuration short. Through any other hook, that header can only be a client's.
bool is_from_auth_hook(const http::Request& request) {
  return request.headers.contains("syncline-request") &&
         !request.headers.contains("syncline-client");
}

// Reads METHOD|LENGTH|TYPE|SYNCLINE-FORWARDED-FOR|CHAIN|AGENT.
Described describe_in_one_header(std::string_view rest) {
  const auto next_field = [&rest] {
    const std::string_view field = rest.substr(0, rest.find('|'));
    rest.remove_prefix(std::min(field.size() + 1, rest.size()));
    return std::string(field);
  };
  Described told;
  told.method = next_field();
  told.length = next_field();
  told.type = next_field();
  const std::string at_balancer = next_field();
  told.sender = http::parse_forwarded(next_field(), at_balancer);
  // Neither web server can tell us whether a request without a length has a body.
  const bool has_body = told.method == "POST" || told.method == "PUT" || told.method == "PATCH";
  if (has_body && told.length.empty()) told.length = "chunked";
  if (rest.find('|') != std::string_view::npos) {
    // The client may have shifted the fields. The uncut rest then holds its true address, so that
    // it cannot pose as another client. All such clients share one quota.
    told.agent = rest;
    told.sender.source = "unknown";
    return told;
  }
  rest = rest.substr(0, kAgentBytes);
  told.agent.assign(rest.begin(), std::ranges::find_if(rest, [](unsigned char byte) {
                      return byte < ' ' || byte > '~';
                    }));
  return told;
}

Described describe_request(const http::Request& request) {
  if (is_from_auth_hook(request)) return describe_in_one_header(request.header("syncline-request"));
  return {.method = request.header("syncline-method"),
          .length = request.header("syncline-length"),
          .type = request.header("syncline-type"),
          .agent = request.header("syncline-agent"),
          .sender = http::parse_forwarded(request.header("syncline-client"),
                                          request.header("syncline-forwarded-for"))};
}

Visit::Kind kind_of_visit(const Described& told) {
  const std::string& method = told.method;
  if (method.empty() || method == "GET" || method == "HEAD" || method == "OPTIONS")
    return Visit::Kind::read;
  return is_large_or_unknown(told.length) ? Visit::Kind::upload : Visit::Kind::write;
}

}  // namespace

void write_barrier(HttpExchange& exchange, const BarrierResult& result) {
  using Outcome = BarrierResult::Outcome;
  http::Response& response = exchange.response;
  if (result.outcome == Outcome::refused) {
    response.status = 503;
    response.headers["Retry-After"] = "1";
    return;  // the reason may name a private file, so only `status` and the log have it
  }
  const bool again = result.outcome == Outcome::ask_again;
  // An auth hook takes every 2xx for "go on".
  const int ask_again = is_from_auth_hook(exchange.request) ? 425 : 202;
  response.status = again ? ask_again : 204;
  if (again) return;
  response.headers["Syncline-Barrier"] = result.outcome == Outcome::current ? "current" : "stale";
}

Visit visit_of(const http::Request& request) {
  const Described told = describe_request(request);
  const std::string client = told.sender.visitor + "\n" + told.agent;
  // nginx sends the status of its first question here, and nothing if this is the first.
  const std::string long_wait = request.parameter("long").value_or("");
  return {.client = XXH3_64bits(client.data(), client.size()),
          .kind = kind_of_visit(told),
          .may_wait_long = !long_wait.empty() && long_wait != "0"};
}

bool needs_the_node(const http::Request& request) {
  const Visit visit = visit_of(request);
  if (visit.kind == Visit::Kind::read) return false;
  return visit.kind == Visit::Kind::upload || visit.may_wait_long ||
         is_type_of_file(ascii_lower(describe_request(request).type));
}

HttpBarrier::HttpBarrier(BarrierSource& source, std::size_t max_waiting)
    : source_(source),
      waiting_(max_waiting, (max_waiting + kAddressesToFill - 1) / kAddressesToFill) {}

void HttpBarrier::answer(HttpExchange& exchange) {
  const Described told = describe_request(exchange.request);
  // Anybody can send this agent, so the status must be none that a balancer holds against a server.
  // auth_request would turn 409 into 500.
  if (told.agent.starts_with(kRefusedAgent)) {
    exchange.response.status = is_from_auth_hook(exchange.request) ? 403 : 409;
    return;
  }
  Visit visit = visit_of(exchange.request);
  // The node's own probe is no visitor, so it neither waits nor counts. A client that sends this
  // agent gives up only the freshness of its own reads.
  if (told.agent == kWebProbeAgent && visit.kind == Visit::Kind::read)
    return write_barrier(exchange, {BarrierResult::Outcome::stale, ""});
  const bool is_last_question = visit.may_wait_long;
  auto timeout = visit.may_wait_long ? limits::http_barrier_long : limits::http_barrier_short;
  const char* reason = "Syncline does not answer";
  const bool has_place = exchange.hold(waiting_, told.sender.source);
  if (!has_place) {
    visit.may_wait_long = false;
    timeout = kCrowdedTimeout;
    reason = "too many barriers wait at once";
  }
  // A busy loop may end a full wait late. That is no hang, and no reason to refuse a form.
  const bool may_repeat = has_place && !is_last_question && needs_the_node(exchange.request);
  const auto is_taken = std::make_shared<std::atomic<bool>>(false);
  exchange.ask<BarrierResult>(
      [this, visit, is_taken](BarrierAnswer answer) {
        *is_taken = true;
        source_.enter(visit, std::move(answer));
      },
      timeout,
      [=, this, &exchange](const std::optional<BarrierResult>& result) {
        if (!result && may_repeat && *is_taken)
          return write_barrier(exchange, {BarrierResult::Outcome::ask_again, reason});
        if (!result || (is_last_question && result->outcome == BarrierResult::Outcome::ask_again))
          return write_barrier(exchange, give_up(exchange.request, reason));
        write_barrier(exchange, *result);
      });
}

// Decides as a hook does whose node is silent.
BarrierResult HttpBarrier::give_up(const http::Request& request, const char* reason) {
  if (needs_the_node(request)) {
    ++refused_;
    return {BarrierResult::Outcome::refused, reason};
  }
  ++stale_;
  return {BarrierResult::Outcome::stale, reason};
}

}  // namespace syncline
