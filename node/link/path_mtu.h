#pragma once
#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "node/link/datagram_address.h"
#include "node/link/transport.h"

namespace syncline {

// How long a datagram one end of a link may send: what every path carries at first, and more where
// a probe of that length was answered, as in RFC 8899. Only upwards: where a path has become
// narrower, and does not cut datagrams into fragments either, the link ends and the next one begins
// anew. Lengths are those of UDP payloads.
class PathMtu {
 public:
  static constexpr std::size_t kEverywhere =
      1232;  // IPv6 asks so much of every path (RFC 8200, 5), and tunnels offer no more
  static constexpr std::size_t kLongest = 4125;  // ENet can make no use of more

  PathMtu(std::size_t first, const Endpoint& remote);

  std::size_t bytes() const { return bytes_; }
  // The length of the probe to send now; nullopt: none is due.
  std::optional<std::size_t> due(Clock::time_point now);
  Clock::time_point next() const { return next_; }  // when due() may have one; max(): never
  void refused();  // the probe that was due is longer than this host's own interface takes
  bool answered(std::size_t bytes);  // true: bytes() has grown
  // Long datagrams may not arrive any more: asks again whether they do. And: they do, as has shown
  // itself.
  void doubt(Clock::time_point now);
  void believe();
  bool is_broken() const { return state_ == State::broken; }  // they do not

 private:
  enum class State : std::uint8_t { looking, doubting, broken };
  void begin_next();

  const std::array<std::size_t, 3> lengths_;  // the longest first
  std::size_t at_ = 0;
  unsigned tries_ = 0;
  std::size_t bytes_;
  const std::size_t first_;
  State state_ = State::looking;
  Clock::time_point next_{};
};

}  // namespace syncline
