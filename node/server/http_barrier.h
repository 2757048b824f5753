#pragma once
#include <atomic>

#include "node/server/barrier_source.h"
#include "node/server/http_exchange.h"

namespace syncline {

// Returns what the Syncline-* headers and the query say about the visitor's request.
Visit visit_of(const http::Request& request);

// Returns whether a request gets 503 if the node cannot be asked. The hooks decide alike. The last
// chunk of an upload can be small, and only the node knows the uploaders, so the type counts too.
bool needs_the_node(const http::Request& request);

// Makes the response that tells a hook the result.
void write_barrier(HttpExchange& exchange, const BarrierResult& result);

// Answers GET /v1/barrier, which a web server asks before it calls the application. Thread-safe.
class HttpBarrier {
 public:
  static constexpr std::string_view kPath = "/v1/barrier";

  // `source` must outlive this object. Barriers beyond `max_waiting`, or beyond one address's share
  // of it, pass only if they need not wait.
  HttpBarrier(BarrierSource& source, std::size_t max_waiting);

  // 204: call the application; 202: ask again with ?long=1; 409 or 503: give the visitor that.
  // A hook that sends the header Syncline-Request gets 425 instead of 202, and 403 instead of 409.
  void answer(HttpExchange& exchange);

  UnansweredBarriers unanswered() const { return {stale_, refused_}; }

 private:
  BarrierResult give_up(const http::Request& request, const char* reason);

  BarrierSource& source_;
  HttpQuota waiting_;
  std::atomic<std::uint64_t> stale_{0};
  std::atomic<std::uint64_t> refused_{0};
};

}  // namespace syncline
