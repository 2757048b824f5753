#pragma once
#include <httplib.h>

#include <atomic>
#include <mutex>
#include <thread>

#include "node/server/http_server_pool.h"

namespace syncline {

// httplib's server with our own connection handling. The library's has no size limit, restarts its
// timeouts with every byte, and stops at the first failed accept().
class HttpListener final : public httplib::Server {
 public:
  ~HttpListener() override { end(); }

  // Starts accepting. Call after bind_to_port(), instead of listen().
  void begin();
  // Stops the server without waiting for slow clients.
  void end();

 private:
  void accept_all();
  void listen_again();
  void serve(socket_t socket);

  HttpPool pool_;
  std::atomic<bool> ending_{false};
  std::mutex listening_;  // serializes listen() and the final shutdown of the socket
  std::thread accepting_;
};

}  // namespace syncline
