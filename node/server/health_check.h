#pragma once
#include <string>
#include <string_view>

#include "node/server/http_message.h"
#include "protocol/control/control.h"

// What the health port and the HTTP API have in common. The functions may run on any thread.
namespace syncline {

// True for a request that /readyz or /healthz answers. OPTIONS is the default method of HAProxy's
// checks, and `syncline lb check` sends POST to see where a balancer routes uploads.
inline bool is_health_check(std::string_view method, std::string_view path) {
  const bool is_read = method == "GET" || method == "HEAD" || method == "OPTIONS";
  return (path == "/readyz" && is_read) || (path == "/healthz" && (is_read || method == "POST"));
}

// Returns the question that a health check asks: about the folders in "?folder=a,b&folder=c",
// sorted by name, or about all. A list that is too long to be read whole stands for all folders,
// too.
ReadyRequest ready_request_of(const http::Request& request);

// A check of a folder that the node does not sync fails with 404. Any visitor can cause that, and a
// balancer may take 503 for a failure of the server.
inline constexpr int kNoSuchFolderStatus = 404;
inline constexpr const char* kNoSuchFolderText = "this server does not sync that folder\n";
inline bool is_no_such_folder(const Result<ControlReply>& reply) {
  return !reply && reply.error().code == Error::Code::not_found;
}

// Names the node by its `tag`, and forbids caching: a cached verdict would keep a drained server in
// service.
inline void mark_health_answer(http::Response& response, const std::string& tag) {
  response.headers["Syncline-Node"] = tag;
  response.headers["Cache-Control"] = "no-store";
}

}  // namespace syncline
