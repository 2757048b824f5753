#pragma once
#include <atomic>
#include <functional>
#include <mutex>
#include <thread>

#include "node/server/http_message.h"
#include "node/server/http_server_pool.h"
#include "node/server/tcp_socket.h"
#include "protocol/address.h"

namespace syncline {

// Accepts connections, and reads one request from each on a thread of its pool. Bounds the size and
// the duration of every request.
class HttpListener {
 public:
  // Fills in the response. Runs on many threads at once, and may block.
  using Handler = std::function<void(const http::Request&, http::Response&)>;

  explicit HttpListener(Handler handler) : handler_(std::move(handler)) {}
  ~HttpListener() { end(); }

  // Returns the address with the port that it has got. Fails with Error::busy if the port is in
  // use.
  Result<Address> bind(Address address);
  // Starts accepting. Call after bind().
  void begin();
  // Stops the server without waiting for slow clients.
  void end();

 private:
  void accept_all();
  void listen_again();
  void serve(tcp::Socket socket);

  const Handler handler_;
  tcp::Socket socket_ = tcp::kNoSocket;
  HttpPool pool_;
  std::atomic<bool> ending_{false};
  std::mutex listening_;  // serializes listen() and the final shutdown of the socket
  std::thread accepting_;
};

}  // namespace syncline
