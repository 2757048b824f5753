#pragma once
#include <cstdint>
#include <string>

#include "cli/system.h"
#include "protocol/control/control.h"

namespace syncline {

// How long the node may take to answer, on top of a request's own time-out.
inline constexpr std::uint64_t kAnswerMs = 30'000;

// Sends one request to the node of this home and blocks for the reply. Errors: those of ask_node(),
// or the node's own.
template <class Request>
Result<typename Request::Reply> ask(const std::string& home, const Request& request,
                                    std::uint64_t timeout_ms) {
  const auto line = ask_node(home, encode_request(request), timeout_ms);
  if (!line) return std::unexpected(line.error());
  auto reply = decode_reply<typename Request::Reply>(*line);
  if (!reply && reply.error().code == Error::Code::unsupported)
    reply.error().message +=
        "; if Syncline was upgraded while it was running, run `syncline restart`, and try again";
  return reply;
}

// Waits for kAnswerMs, and for the request's own time-out if it has one.
template <class Request>
Result<typename Request::Reply> ask(const std::string& home, const Request& request) {
  std::uint64_t timeout_ms = kAnswerMs;
  if constexpr (requires { request.timeout_ms; }) timeout_ms += request.timeout_ms;
  return ask(home, request, timeout_ms);
}

}  // namespace syncline
