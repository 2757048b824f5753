#pragma once
#include <future>
#include <optional>

#include "node/server/control_server.h"
#include "node/server/http_bridge.h"
#include "node/server/http_message.h"
#include "node/server/http_quota.h"

namespace syncline {

class HttpConnection;

// One request and its response. The response is sent when the last step has returned without
// starting another, so every request gets exactly one. Lives on its listener's thread.
//
// A step is the handler, or the `then` of a call below. It may capture the exchange by reference.
// A `question` or `work` runs on another thread, and must not touch the exchange.
class HttpExchange : public std::enable_shared_from_this<HttpExchange> {
 public:
  HttpExchange(http::Request received, std::weak_ptr<HttpConnection> connection, HttpBridge& bridge)
      : request(std::move(received)), connection_(std::move(connection)), bridge_(bridge) {}
  ~HttpExchange();

  // Runs one step. An exception becomes status 500: a client must not be able to end the node.
  void run_step(const std::function<void()>& step);

  // Holds a permit until the last step, even if the client hangs up. Returns false if none is left.
  bool hold(HttpQuota& quota, const std::string& holder = {}) {
    permit_ = quota.take(holder);
    return permit_ != nullptr;
  }

  // Runs question(answer) on the node's loop, and then then(std::optional<T>). Nullopt means that
  // the node has not answered within `timeout`, or is stopping.
  template <class T, class Question, class Then>
  void ask(Question question, std::chrono::milliseconds timeout, Then then) {
    bridge_.ask(
        std::move(question), timeout,
        [self = shared_from_this(), then = std::move(then)](std::any answer) {
          T* value = std::any_cast<T>(&answer);
          self->run_step([&] { then(value ? std::optional<T>(std::move(*value)) : std::nullopt); });
        });
  }

  using ControlOutcome = std::optional<Result<ControlReply>>;
  // Like ask(), for a request of the control protocol.
  void ask_control(ControlHandler& node, ControlRequest question, std::chrono::milliseconds timeout,
                   std::function<void(const ControlOutcome&)> then);

  // Runs work() on a thread that may wait for the disk, and then then(its result).
  template <class Work, class Then>
  void read_disk(Work work, Then then) {
    const auto task = std::make_shared<std::packaged_task<decltype(work())()>>(std::move(work));
    bridge_.run_blocking([task] { (*task)(); },
                         [task, self = shared_from_this(), then = std::move(then)] {
                           self->run_step([&] { then(task->get_future().get()); });
                         });
  }

  const http::Request request;
  http::Response response;

 private:
  const std::weak_ptr<HttpConnection> connection_;
  HttpBridge& bridge_;
  HttpQuota::Permit permit_;
};

}  // namespace syncline
