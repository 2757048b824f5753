#pragma once
#include <thread>

#include "node/server/http_budget.h"
#include "node/server/http_exchange.h"
#include "protocol/address.h"

namespace syncline {

// Serves one listening socket, with an event loop and a thread of its own. So neither a stalled
// node nor a flood at another listener delays it.
class HttpListener final : private HttpConnection::Owner {
 public:
  // Is called by the threads of all listeners, and must not block.
  class Site {
   public:
    virtual bool is_own_machine(const std::string& client) const = 0;
    virtual bool has_token(const http::Request& request) const = 0;
    virtual void answer(HttpExchange& exchange) = 0;
    virtual http::RequestParser::Keep keeps() const { return http::RequestParser::Keep::all; }

   protected:
    ~Site() = default;
  };

  // `site` must outlive the listener.
  HttpListener(Site& site, HttpBridge::Post to_node, HttpLimits limits);
  // Answers the requests that wait for the node, and closes all connections. Waits for disk calls,
  // but for no client.
  ~HttpListener();

  // Returns the address with the port that it has got. Fails with Error::busy if the port is in
  // use. `shared` is for a port on which another listener has called share_port().
  Result<Address> bind(const Address& address, bool shared = false);
  // Listens at a Unix socket instead, for this user only. Makes its directory if that is missing.
  // The destructor removes the socket before it answers. Fails on Windows.
  Status bind_path(const std::string& path);
  // Lets other listeners have single addresses of this wildcard. Returns false if they cannot.
  bool share_port();
  // Starts the thread. Call after the functions above.
  void begin();

 private:
  int open_socket();
  int bind_address();
  void close_socket();
  void on_connection(int error);
  void reopen();
  void on_request(HttpConnection& connection, http::Request request) override;
  void on_closed(HttpConnection& connection) override { budget_.remove(connection); }
  http::RequestParser::Keep keeps() const override { return site_.keeps(); }

  Site& site_;
  uv_check_t socket_check_{};  // runs after each poll; outlives the loop
  std::unique_ptr<Loop> loop_ = std::make_unique<Loop>();
  HttpBridge bridge_;
  HttpBudget budget_;
  Loop::Alarm& reopen_alarm_ = loop_->alarm([this] { reopen(); });
  sockaddr_storage address_{};
  std::string path_;  // of a Unix socket, which has no address_
  bool shared_ = false;
  bool failing_ = false;        // the last accept has failed, and the log says so
  uv_tcp_t* socket_ = nullptr;  // freed when libuv has closed it
  std::thread thread_;
};

}  // namespace syncline
