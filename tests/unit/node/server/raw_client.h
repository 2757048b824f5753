#pragma once
#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <sys/socket.h>
#include <unistd.h>

#include <chrono>
#include <csignal>
#include <thread>

#include "protocol/address.h"

namespace syncline {

// The HTTP server needs this, and the node's main() does it.
inline const auto kOldSigpipeHandler = std::signal(SIGPIPE, SIG_IGN);

inline sockaddr_in ipv4_address(const char* host, std::uint16_t port) {
  sockaddr_in out{};
  out.sin_family = AF_INET;
  out.sin_port = htons(port);
  ::inet_pton(AF_INET, host, &out.sin_addr);
  return out;
}

// A client that says what it likes. Gives up on a silent server after 20 s.
class RawClient {
 public:
  // Connects from the address `from` to the address `to`, at the port of `server`.
  explicit RawClient(const std::string& server, const char* from = "127.0.0.1",
                     const char* to = "127.0.0.1") {
    const timeval timeout{20, 0};
    ::setsockopt(fd_, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
    const int yes = 1;
    ::setsockopt(fd_, IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT, &yes, sizeof yes);
    const sockaddr_in source = ipv4_address(from, 0);
    const sockaddr_in target = ipv4_address(to, parse_address(server)->port);
    EXPECT_EQ(::bind(fd_, reinterpret_cast<const sockaddr*>(&source), sizeof source), 0);
    EXPECT_EQ(::connect(fd_, reinterpret_cast<const sockaddr*>(&target), sizeof target), 0);
  }
  ~RawClient() { ::close(fd_); }
  RawClient(const RawClient&) = delete;
  RawClient& operator=(const RawClient&) = delete;

  // False: it was cut off.
  bool say(std::string_view text) {
    return ::send(fd_, text.data(), text.size(), MSG_NOSIGNAL) >= 0;
  }
  void say_no_more() { ::shutdown(fd_, SHUT_WR); }
  std::string hear() {
    std::string out(4096, '\0');
    out.resize(
        static_cast<std::size_t>(std::max<ssize_t>(::recv(fd_, out.data(), out.size(), 0), 0)));
    return out;
  }
  // Sends a GET with the given header lines, and returns the first piece of the answer.
  std::string get(const std::string& target, const std::string& headers = "") {
    say("GET " + target + " HTTP/1.1\r\n" + headers + "\r\n");
    return hear();
  }
  // Waits for the server. True if it closes the connection without another byte.
  bool is_closed() {
    char byte;
    const ssize_t got = ::recv(fd_, &byte, 1, 0);
    return got == 0 || (got < 0 && errno == ECONNRESET);
  }
  // True: the server has had enough before `most` times.
  bool repeat_until_cut(const std::string& text, int most, std::chrono::milliseconds pause = {}) {
    for (; most > 0 && say(text); --most) std::this_thread::sleep_for(pause);
    return most > 0;
  }

 private:
  const int fd_ = ::socket(AF_INET, SOCK_STREAM, 0);
};

}  // namespace syncline
