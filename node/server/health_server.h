#pragma once
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "node/loop/loop.h"
#include "node/server/control_server.h"
#include "protocol/address.h"

namespace syncline {

// The health port: answers /readyz and /healthz for balancers, and nothing else. It trusts no
// caller, so it takes no token and gives no reasons. It has a thread of its own, and answers 503
// while the node's loop is stalled. Use and destroy it on the node's loop.
class HealthServer {
 public:
  struct Options {
    Address listen;
    std::string tag;  // sent as the header Syncline-Node
    // Called on the server's thread whenever a balancer has been told that this server is ready.
    std::function<void()> on_ready_check;
    // Called on the node's loop for each check that Syncline itself has passed, with the address
    // at which it has arrived. `done` takes whether the site of these folders is alive, and may be
    // called after this server has been destroyed.
    std::function<void(const std::string& ip, const std::vector<std::string>& folders,
                       std::function<void(bool)> done)>
        check_site;
  };

  // Fails with Error::busy if the port is in use, else with Error::io. `loop` is the node's loop.
  // It and the handler must outlive the server.
  static Result<std::unique_ptr<HealthServer>> start(Options options, Loop& loop,
                                                     ControlHandler& handler);
  ~HealthServer();  // requests in progress get 503

 private:
  struct Impl;
  explicit HealthServer(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace syncline
