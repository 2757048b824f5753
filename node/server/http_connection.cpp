#include "node/server/http_connection.h"

#include <array>

#include "node/server/http_reply.h"
#include "protocol/limits.h"

namespace syncline {
namespace {

// Longer than nginx and Caddy keep an idle connection, so that they close it first.
constexpr std::chrono::seconds kIdleTime{130};
constexpr std::chrono::seconds kRequestTime{3};     // from its first byte to its last
constexpr std::chrono::seconds kHalfClosedTime{3};  // `nc -N` ends its input, and still listens
constexpr std::chrono::seconds kWriteTime{10};      // for each piece of a response
constexpr std::chrono::seconds kLingerTime{1};
constexpr std::size_t kMaxLingerBytes = 2 * 1024 * 1024;  // Caddy passes on 1 MiB of headers
constexpr std::size_t kWritePieceBytes = 64 * 1024;
constexpr std::size_t kReadPieceBytes = 4096;
constexpr std::size_t kMaxSurplusBytes = 32 * 1024;

template <class Handle>
HttpConnection& connection_of(Handle* handle) {
  return *static_cast<HttpConnection*>(handle->data);
}

// Returns the host at one end of the socket, or "" after an error. An IPv4 connection to an IPv6
// socket has IPv4 addresses.
std::string host_of(const uv_tcp_t& socket, decltype(uv_tcp_getpeername) get_name) {
  sockaddr_storage storage{};
  auto* address = reinterpret_cast<sockaddr*>(&storage);
  int size = sizeof storage;
  char text[INET6_ADDRSTRLEN];
  if (get_name(&socket, address, &size) != 0) return {};
  if (storage.ss_family == AF_UNIX) return "127.0.0.1";
  if (uv_ip_name(address, text, sizeof text) != 0) return {};
  constexpr std::string_view mapped = "::ffff:";
  const std::string_view name = text;
  const bool is_mapped = name.starts_with(mapped) && name.find('.') != std::string_view::npos;
  return std::string(name.substr(is_mapped ? mapped.size() : 0));
}

uv_buf_t buffer_of(std::string_view bytes) {
  return uv_buf_init(const_cast<char*>(bytes.data()), static_cast<unsigned>(bytes.size()));
}

}  // namespace

HttpConnection* HttpConnection::accept(uv_stream_t* listener, Owner& owner) {
  const auto self = std::make_shared<HttpConnection>(owner);
  self->self_ = self;
  uv_tcp_init(listener->loop, &self->socket_);
  uv_timer_init(listener->loop, &self->deadline_);
  self->socket_.data = self.get();
  self->deadline_.data = self.get();
  self->write_.data = self.get();
  if (uv_accept(listener, self->stream()) == 0) {
    self->client_ = host_of(self->socket_, uv_tcp_getpeername);
    self->server_ = host_of(self->socket_, uv_tcp_getsockname);
  }
  if (self->client_.empty()) {
    self->close();
    return nullptr;
  }
  uv_tcp_nodelay(&self->socket_, 1);
  self->enter(State::idle, kIdleTime);
  self->start_reading();
  return self.get();
}

bool HttpConnection::is_busy() const {
  return state_ == State::waiting || state_ == State::writing;
}

void HttpConnection::close() {
  if (std::exchange(state_, State::closed) == State::closed) return;
  owner_.on_closed(*this);
  const auto closed = [](uv_handle_t* handle) {
    HttpConnection& self = connection_of(handle);
    if (--self.open_handles_ == 0) self.self_.reset();
  };
  uv_close(reinterpret_cast<uv_handle_t*>(&socket_), closed);
  uv_close(reinterpret_cast<uv_handle_t*>(&deadline_), closed);
}

// Closes the connection if it stays in the state for longer than `limit`.
void HttpConnection::enter(State state, std::chrono::milliseconds limit) {
  state_ = state;
  uv_timer_start(
      &deadline_, [](uv_timer_t* timer) { connection_of(timer).close(); },
      static_cast<std::uint64_t>(limit.count()), 0);
}

void HttpConnection::start_reading() {
  const auto allocate = [](uv_handle_t*, std::size_t, uv_buf_t* buffer) {
    thread_local std::array<char, kReadPieceBytes> shared;  // libuv fills it and calls back at once
    *buffer = buffer_of({shared.data(), shared.size()});
  };
  uv_read_start(stream(), allocate, [](uv_stream_t* from, ssize_t size, const uv_buf_t* buffer) {
    HttpConnection& self = connection_of(from);
    if (size == UV_EOF) return self.on_end_of_input();
    if (size < 0) return self.close();
    if (size > 0) self.on_bytes({buffer->base, static_cast<std::size_t>(size)});
  });
}

void HttpConnection::on_bytes(std::string_view bytes) {
  if (state_ == State::idle) {
    parser_.emplace(limits::control_request_bytes, owner_.keeps());
    enter(State::reading, kRequestTime);
  }
  if (state_ == State::reading) return parse(bytes);
  keep_alive_ = false;
  surplus_bytes_ += bytes.size();
  if (surplus_bytes_ > (is_refused_ ? kMaxLingerBytes : kMaxSurplusBytes)) close();
}

void HttpConnection::on_end_of_input() {
  if (state_ != State::waiting) return close();
  keep_alive_ = false;
  enter(State::half_closed, kHalfClosedTime);
}

void HttpConnection::parse(std::string_view bytes) {
  using Parsed = http::RequestParser::State;
  const bool was_in_head = parser_->request().method.empty();
  const Parsed parsed = parser_->feed(bytes);
  if (parsed == Parsed::malformed)
    return refuse(400, Error::Code::invalid, "this is not an HTTP request");
  if (parsed == Parsed::too_large) return refuse(413, Error::Code::full, "the request is too long");
  if (parsed == Parsed::complete) {
    state_ = State::waiting;
    uv_timer_stop(&deadline_);  // each kind of request has its own deadline
    keep_alive_ = parser_->may_keep_alive();
    http::Request request = std::move(parser_->request());
    request.client = client_;
    request.server = server_;
    return owner_.on_request(*this, std::move(request));
  }
  if (parsed == Parsed::in_body && was_in_head && !parser_->request().header("expect").empty()) {
    constexpr std::string_view go_on = "HTTP/1.1 100 Continue\r\n\r\n";
    if (try_write(go_on) != go_on.size()) close();
  }
}

void HttpConnection::refuse(int status, Error::Code code, const char* why) {
  http::Response response;
  http_reply_error(response, status, code, why);
  keep_alive_ = false;
  is_refused_ = true;
  respond(response, parser_->request().method != "HEAD");
}

// Returns how many bytes the socket has taken. An error shows again in the next write.
std::size_t HttpConnection::try_write(std::string_view bytes) {
  const uv_buf_t buffer = buffer_of(bytes.substr(0, kWritePieceBytes));
  return static_cast<std::size_t>(std::max(uv_try_write(stream(), &buffer, 1), 0));
}

void HttpConnection::respond(const http::Response& response, bool with_body) {
  if (state_ == State::closed) return;
  output_ = response.head(keep_alive_);
  if (with_body) output_ += response.body;
  written_ = try_write(output_);
  if (written_ == output_.size()) return finish_response();
  // The next request may arrive before libuv reports the last piece as written.
  uv_read_stop(stream());
  write_rest();
}

void HttpConnection::write_rest() {
  if (written_ == output_.size()) {
    start_reading();
    return finish_response();
  }
  enter(State::writing, kWriteTime);
  const uv_buf_t buffer = buffer_of(std::string_view(output_).substr(written_, kWritePieceBytes));
  written_ += buffer.len;
  const auto written = [](uv_write_t* write, int error) {
    HttpConnection& self = connection_of(write);
    if (error != 0 || self.state_ == State::closed) return self.close();
    self.write_rest();
  };
  if (uv_write(&write_, stream(), &buffer, 1, written) != 0) close();
}

// Discards the rest of a refused request. Closing now would reset the connection. Caddy takes that
// for a dead node, so one visitor with long headers could take the server out.
void HttpConnection::linger() {
  enter(State::lingering, kLingerTime);
  if (uv_shutdown(&shutdown_, stream(), nullptr) != 0) close();
}

void HttpConnection::finish_response() {
  if (is_refused_) return linger();
  if (!keep_alive_) return close();
  std::string().swap(output_);  // an idle connection holds no buffer
  enter(State::idle, kIdleTime);
}

}  // namespace syncline
