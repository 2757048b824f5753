#include "node/server/http_exchange.h"

#include <spdlog/spdlog.h>

#include "node/server/http_connection.h"

namespace syncline {

HttpExchange::~HttpExchange() {
  permit_.reset();
  if (const auto connection = connection_.lock())
    connection->respond(response, request.method != "HEAD");
}

void HttpExchange::run_step(const std::function<void()>& step) {
  try {
    step();
  } catch (const std::exception& error) {
    spdlog::error("http: {}", error.what());
    response = {.status = 500};
  }
}

void HttpExchange::ask_control(ControlHandler& node, ControlRequest question,
                               std::chrono::milliseconds timeout,
                               std::function<void(const ControlOutcome&)> then) {
  ask<Result<ControlReply>>([&node, question = std::move(question)](
                                ControlAnswer answer) { node.handle(question, std::move(answer)); },
                            timeout, std::move(then));
}

}  // namespace syncline
