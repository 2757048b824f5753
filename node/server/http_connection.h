#pragma once
#include <uv.h>

#include <chrono>
#include <memory>
#include <optional>
#include <string>

#include "node/server/http_message.h"

namespace syncline {

// One client's socket, on its listener's thread. Reads one request at a time, and bounds its size
// and duration. Keeps itself alive until it is closed.
//
// Pipelining is refused: if bytes arrive before the response, the response ends the connection.
class HttpConnection : public std::enable_shared_from_this<HttpConnection> {
 public:
  class Owner {
   public:
    // Must lead to one respond(), now or later.
    virtual void on_request(HttpConnection& connection, http::Request request) = 0;
    virtual void on_closed(HttpConnection& connection) = 0;
    virtual http::RequestParser::Keep keeps() const = 0;

   protected:
    ~Owner() = default;
  };

  // Accepts the client that waits at `listener`. Returns null if it has gone already.
  static HttpConnection* accept(uv_stream_t* listener, Owner& owner);
  explicit HttpConnection(Owner& owner) : owner_(owner) {}

  // Does nothing after close().
  void respond(const http::Response& response, bool with_body);
  void close();

  const std::string& client() const { return client_; }  // its numeric address
  // True if closing would take an answer from a client that is still there.
  bool is_busy() const;

 private:
  enum class State : std::uint8_t {
    idle,
    reading,
    waiting,
    half_closed,
    writing,
    lingering,
    closed
  };
  uv_stream_t* stream() { return reinterpret_cast<uv_stream_t*>(&socket_); }
  void enter(State state, std::chrono::milliseconds limit);
  void start_reading();
  void on_bytes(std::string_view bytes);
  void on_end_of_input();
  void parse(std::string_view bytes);
  void refuse(int status, Error::Code code, const char* why);
  std::size_t try_write(std::string_view bytes);
  void write_rest();
  void finish_response();
  void linger();

  Owner& owner_;
  uv_tcp_t socket_{};
  uv_timer_t deadline_{};
  uv_write_t write_{};
  uv_shutdown_t shutdown_{};
  int open_handles_ = 2;
  std::shared_ptr<HttpConnection> self_;
  std::string client_, server_;
  State state_ = State::idle;
  std::optional<http::RequestParser> parser_;
  bool keep_alive_ = false;
  bool is_refused_ = false;        // the rest of the request has not been read
  std::size_t surplus_bytes_ = 0;  // received while a request waited
  std::string output_;
  std::size_t written_ = 0;  // of output_
};

}  // namespace syncline
