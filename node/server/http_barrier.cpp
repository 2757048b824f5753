#include "node/server/http_barrier.h"

#include <xxhash.h>

#include <charconv>

#include "node/server/http_forwarded.h"

namespace syncline {
namespace {

// A barrier without a place has the time that the core needs for a visitor who has not moved.
constexpr std::chrono::milliseconds kCrowdedPatience{250};
constexpr std::size_t kAddressesToFill = 8;
constexpr std::uint64_t kUploadBytes = 64 * 1024;
constexpr std::string_view kRefusedAgent = "syncline-lb-check/refuse";
constexpr const char* kNginxCurrent = "@syncline_current";
constexpr const char* kNginxLong = "@syncline_long";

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

Visit::Kind kind_of_visit(const http::Request& request) {
  const std::string method = request.header("syncline-method");
  if (method.empty() || method == "GET" || method == "HEAD" || method == "OPTIONS")
    return Visit::Kind::read;
  if (is_large_or_unknown(request.header("syncline-length"))) return Visit::Kind::upload;
  return Visit::Kind::write;
}

http::Forwarded sender_of(const http::Request& request) {
  return http::parse_forwarded(request.header("syncline-client"));
}

}  // namespace

// nginx copies Content-Type and Cache-Control across X-Accel-Redirect into the site's answer. So
// the answers that let the request go on have neither.
void write_barrier(HttpExchange& exchange, const BarrierResult& result) {
  using Outcome = BarrierResult::Outcome;
  http::Response& response = exchange.response;
  if (result.outcome == Outcome::refused) {
    response.status = 503;
    response.headers["Retry-After"] = "1";
    return response.set_content(result.reason + "\n", "text/plain; charset=utf-8");
  }
  const bool again = result.outcome == Outcome::ask_again;
  response.status = again ? 202 : 204;
  if (exchange.request.header("syncline-resume") == kNginxCurrent)
    response.headers["X-Accel-Redirect"] = again ? kNginxLong : kNginxCurrent;
  if (again) return;
  response.headers["Syncline-Barrier"] = result.outcome == Outcome::current ? "current"
                                         : result.outcome == Outcome::off   ? "off"
                                                                            : "stale";
}

Visit visit_of(const http::Request& request) {
  const std::string client = sender_of(request).visitor + "\n" + request.header("syncline-agent");
  return {.client = XXH3_64bits(client.data(), client.size()),
          .kind = kind_of_visit(request),
          .may_wait_long = request.parameter("long") == "1"};
}

bool needs_the_node(const http::Request& request) {
  const Visit visit = visit_of(request);
  if (visit.kind == Visit::Kind::read) return false;
  return visit.kind == Visit::Kind::upload || visit.may_wait_long ||
         is_type_of_file(http::lower_case(request.header("syncline-type")));
}

HttpBarrier::HttpBarrier(BarrierSource& source, std::size_t max_waiting)
    : source_(source),
      waiting_(max_waiting, (max_waiting + kAddressesToFill - 1) / kAddressesToFill) {}

void HttpBarrier::answer(HttpExchange& exchange) {
  // Anybody can send this agent, so the status must be none that a balancer holds against a server.
  if (exchange.request.header("syncline-agent").starts_with(kRefusedAgent)) {
    exchange.response.status = 409;
    return;
  }
  Visit visit = visit_of(exchange.request);
  const bool is_last_question = visit.may_wait_long;
  auto patience = visit.may_wait_long ? limits::http_barrier_long : limits::http_barrier_short;
  const char* reason = "Syncline does not answer";
  const bool has_place = exchange.hold(waiting_, sender_of(exchange.request).source);
  if (!has_place) {
    visit.may_wait_long = false;
    patience = kCrowdedPatience;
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
      patience,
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
