#pragma once
#include <functional>
#include <memory>
#include <string>

#include "protocol/control/control.h"
#include "protocol/error.h"

typedef struct uv_loop_s uv_loop_t;

namespace syncline {

using ControlAnswer = std::function<void(Result<ControlReply>)>;

// Answers requests from the command line and from HTTP.
class ControlHandler {
 public:
  virtual ~ControlHandler() = default;
  // Calls `answer` exactly once, now or later, on the loop thread. Answering a client that has gone
  // is harmless. A WaitRequest is answered by its timeout.
  virtual void handle(const ControlRequest& request, ControlAnswer answer) = 0;
};

// Serves protocol/control/control.h on HOME/control.sock, on the loop thread. Reads one request per
// client at a time. Clients beyond limits::control_clients get an error. The process must ignore
// SIGPIPE.
class ControlServer {
 public:
  // Replaces a stale socket, so the caller must hold the home's lock. Fails if the path is too long
  // or cannot be bound. Run the loop once more after destroying the server, to close its handles;
  // `handler` must live until then.
  static Result<std::unique_ptr<ControlServer>> start(uv_loop_t* loop, const std::string& path,
                                                      ControlHandler& handler);
  ~ControlServer();  // disconnects all clients and removes the socket
  ControlServer(const ControlServer&) = delete;
  ControlServer& operator=(const ControlServer&) = delete;

  std::size_t clients() const;

 private:
  struct Impl;
  explicit ControlServer(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}
  std::shared_ptr<Impl> impl_;
};

}  // namespace syncline
