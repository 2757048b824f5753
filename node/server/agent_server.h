#pragma once
#include <functional>
#include <memory>
#include <string>

#include "protocol/error.h"

typedef struct uv_loop_s uv_loop_t;

namespace syncline {

// Answers HAProxy's agent-check with one line per connection, on the loop thread. Connections
// beyond limits::agent_clients get no answer. The process must ignore SIGPIPE.
class AgentServer {
 public:
  // `listen` is IP:PORT or localhost:PORT; port 0 picks a free port. `line` returns the reply
  // without a newline. Returns Error::busy if the port is in use. Run the loop once more after
  // destroying the server, to close its handles.
  static Result<std::unique_ptr<AgentServer>> start(uv_loop_t* loop, const std::string& listen,
                                                    std::function<std::string()> line);
  ~AgentServer();
  AgentServer(const AgentServer&) = delete;
  AgentServer& operator=(const AgentServer&) = delete;

  std::string local_address() const;  // the HOST:PORT actually bound

 private:
  struct Impl;
  explicit AgentServer(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}
  std::shared_ptr<Impl> impl_;
};

}  // namespace syncline
