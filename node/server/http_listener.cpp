#include "node/server/http_listener.h"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <utility>

#include "node/server/http_reply.h"
#include "protocol/limits.h"

namespace syncline {
namespace {

using namespace std::chrono_literals;
using Clock = std::chrono::steady_clock;

constexpr Clock::duration kFirstByte = 2s;  // how long an idle connection may hold a thread
constexpr Clock::duration kRequest = 3s;    // from then on, for all of the request
constexpr Clock::duration kWrite = 10s;     // how long a client may stop reading
constexpr Clock::duration kLook = 100ms;    // how often a waiting thread checks for shutdown
constexpr Clock::duration kPause = 100ms;   // after a connection that could not be accepted
constexpr int kBacklog = 256;

// Returns the numeric address of one end of a socket. The host is empty after an error.
Address endpoint_of(int (*get_name)(tcp::Socket, sockaddr*, socklen_t*), tcp::Socket socket) {
  sockaddr_storage storage{};
  auto* address = reinterpret_cast<sockaddr*>(&storage);
  socklen_t size = sizeof storage;
  char host[NI_MAXHOST], service[NI_MAXSERV];
  if (get_name(socket, address, &size) != 0 ||
      ::getnameinfo(address, size, host, sizeof host, service, sizeof service,
                    NI_NUMERICHOST | NI_NUMERICSERV) != 0)
    return {};
  return {host, static_cast<std::uint16_t>(std::atoi(service))};
}

// Returns a listening socket, or kNoSocket with a UV_E* number in `error`.
tcp::Socket listen_at(const addrinfo& at, int& error) {
  const tcp::Socket socket = tcp::open_listener(at.ai_family);
  if (socket != tcp::kNoSocket) {
    const int no = 0;
    if (at.ai_family == AF_INET6)
      ::setsockopt(socket, IPPROTO_IPV6, IPV6_V6ONLY, reinterpret_cast<const char*>(&no),
                   sizeof no);
    if (::bind(socket, at.ai_addr, static_cast<socklen_t>(at.ai_addrlen)) == 0 &&
        ::listen(socket, kBacklog) == 0)
      return socket;
  }
  error = tcp::last_error();
  if (socket != tcp::kNoSocket) tcp::close(socket);
  return tcp::kNoSocket;
}

// One client's socket. No call waits for long, or beyond the start of a shutdown.
class Connection {
 public:
  using State = http::RequestParser::State;
  Connection(tcp::Socket socket, const std::atomic<bool>& ending)
      : socket_(socket), ending_(ending) {}
  ~Connection() { tcp::close(socket_); }
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;

  // Returns nullopt if the client has gone, or is too slow.
  std::optional<State> read(http::RequestParser& parser) {
    if (!wait(tcp::Ready::to_read, Clock::now() + kFirstByte)) return std::nullopt;
    const Clock::time_point until = Clock::now() + kRequest;
    std::array<char, 4096> buffer;
    for (State before = State::in_head; wait(tcp::Ready::to_read, until);) {
      const ssize_t got = tcp::receive(socket_, buffer);
      if (got <= 0) break;
      const State state = parser.feed({buffer.data(), static_cast<std::size_t>(got)});
      if (!parser.wants_more()) return state;
      if (std::exchange(before, state) != state && !parser.request().header("expect").empty())
        write("HTTP/1.1 100 Continue\r\n\r\n");
    }
    return std::nullopt;
  }

  // Gives up if the client has gone, or does not read.
  void write(std::string_view bytes) {
    while (!bytes.empty() && wait(tcp::Ready::to_write, Clock::now() + kWrite)) {
      const ssize_t sent = tcp::send(socket_, bytes);
      if (sent < 0 && tcp::last_error() != UV_EAGAIN) return;
      if (sent > 0) bytes.remove_prefix(static_cast<std::size_t>(sent));
    }
  }

 private:
  // Succeeds if the socket is ready now, even after the deadline.
  bool wait(tcp::Ready what, Clock::time_point until) const {
    for (;;) {
      const auto left = ending_ ? Clock::duration::zero() : until - Clock::now();
      const auto look = std::chrono::ceil<std::chrono::milliseconds>(std::clamp(left, 0ns, kLook));
      if (tcp::wait(socket_, what, static_cast<int>(look.count()))) return true;
      if (left <= Clock::duration::zero()) return false;
    }
  }

  const tcp::Socket socket_;
  const std::atomic<bool>& ending_;
};

}  // namespace

Result<Address> HttpListener::bind(Address address) {
  addrinfo wanted{}, *found = nullptr;
  wanted.ai_socktype = SOCK_STREAM;
  int error = 0;
  if (::getaddrinfo(address.host.c_str(), std::to_string(address.port).c_str(), &wanted, &found) ==
      0) {
    for (const addrinfo* at = found; at && socket_ == tcp::kNoSocket; at = at->ai_next)
      socket_ = listen_at(*at, error);
    ::freeaddrinfo(found);
  }
  if (socket_ != tcp::kNoSocket)
    return Address{address.host, endpoint_of(::getsockname, socket_).port};
  if (error == UV_EADDRINUSE)
    return fail(Error::Code::busy,
                fmt::format("http: {} is in use by another program; choose another with "
                            "--http or in config.toml",
                            address.text()));
  return fail(Error::Code::io, fmt::format("http: cannot listen on {}: {}", address.text(),
                                           error ? uv_strerror(error) : "no such host"));
}

void HttpListener::begin() {
  accepting_ = std::thread([this] { accept_all(); });
}

void HttpListener::end() {
  if (socket_ == tcp::kNoSocket) return;
  {
    const std::lock_guard lock(listening_);
    ending_ = true;
    tcp::wake_acceptor(socket_);
  }
  if (accepting_.joinable()) accepting_.join();
  tcp::close(std::exchange(socket_, tcp::kNoSocket));
  pool_.shutdown();
}

void HttpListener::accept_all() {
  for (bool failing = false; !ending_;) {
    const tcp::Socket socket = tcp::accept(socket_);
    const int error = tcp::last_error();
    if (socket != tcp::kNoSocket) {
      failing = false;
      if (!pool_.enqueue([this, socket] { serve(socket); })) tcp::close(socket);
    } else if (error != UV_EINTR && error != UV_EAGAIN && error != UV_ECONNABORTED && !ending_) {
      if (!std::exchange(failing, true))
        spdlog::warn("http: cannot accept connections: {}; trying again", uv_strerror(error));
      std::this_thread::sleep_for(kPause);
      listen_again();
    }
  }
}

// Changes nothing where the socket still listens.
void HttpListener::listen_again() {
  const std::lock_guard lock(listening_);
  if (!ending_) ::listen(socket_, kBacklog);
}

void HttpListener::serve(tcp::Socket socket) {
  Connection connection(socket, ending_);
  http::RequestParser parser(limits::control_request_bytes);
  const auto state = connection.read(parser);
  if (!state) return;
  http::Request& request = parser.request();
  request.client = endpoint_of(::getpeername, socket).host;
  http::Response response;
  if (state == Connection::State::malformed) {
    http_reply_error(response, 400, Error::Code::invalid, "this is no HTTP request");
  } else if (state == Connection::State::too_large) {
    http_reply_error(response, 413, Error::Code::full, "the request is too long");
  } else {
    try {
      handler_(request, response);
    } catch (const std::exception& error) {  // a client must not be able to end the node
      spdlog::error("http: {}", error.what());
      response = {.status = 500};
    }
  }
  connection.write(request.method == "HEAD" ? response.head() : response.head() + response.body);
}

}  // namespace syncline
