#pragma once
#include <string>
#include <string_view>

#include "node/server/http_message.h"

// What the health port and the HTTP API have in common. Both functions may run on any thread.
namespace syncline {

// True for a request that /readyz or /healthz answers. OPTIONS is the default method of HAProxy's
// checks, and `syncline lb check` sends POST to see where a balancer routes uploads.
inline bool is_health_check(std::string_view method, std::string_view path) {
  const bool is_read = method == "GET" || method == "HEAD" || method == "OPTIONS";
  return (path == "/readyz" && is_read) || (path == "/healthz" && (is_read || method == "POST"));
}

// Names the node by its `tag`, and forbids caching: a cached verdict would keep a drained server in
// service.
inline void mark_health_answer(http::Response& response, const std::string& tag) {
  response.headers["Syncline-Node"] = tag;
  response.headers["Cache-Control"] = "no-store";
}

}  // namespace syncline
