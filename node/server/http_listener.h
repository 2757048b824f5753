#pragma once
#include <httplib.h>

#include <atomic>
#include <mutex>
#include <thread>

#include "node/server/http_server_pool.h"

namespace syncline {

// httplib's server with connections of our own: the library's take whatever they are sent, begin
// their time-outs anew with every byte, and come to an end at the first one that cannot be
// accepted.
class HttpListener final : public httplib::Server {
 public:
  ~HttpListener() override { end(); }

  // After the library's bind, in place of its listen.
  void begin();
  // From now on nobody is waited for: not for the rest of a request, nor until an answer has been
  // taken.
  void end();

 private:
  void accept_all();
  void listen_again();
  void serve(socket_t socket);

  HttpPool pool_;
  std::atomic<bool> ending_{false};
  std::mutex listening_;  // held while the socket is made to listen, or to stop for good
  std::thread accepting_;
};

}  // namespace syncline
