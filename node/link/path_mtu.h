#pragma once
#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "node/link/datagram_address.h"
#include "node/link/transport.h"

namespace syncline {

// Path MTU discovery for one direction of a link (RFC 8899), in bytes of UDP payload. The MTU only
// grows. If the path starts to drop datagrams of that size, the link ends and the next one starts
// small.
class PathMtu {
 public:
  static constexpr std::size_t kBase = 1232;     // the IPv6 minimum (RFC 8200, section 5)
  static constexpr std::size_t kLongest = 4125;  // ENet's maximum

  PathMtu(std::size_t first, const Endpoint& remote);

  std::size_t bytes() const { return bytes_; }
  // Returns the size of the probe to send now, or nullopt.
  std::optional<std::size_t> due(Clock::time_point now);
  Clock::time_point next() const { return next_; }  // when to call due() again, or max()
  void refused();                    // records that the probe exceeded the local interface's MTU
  bool answered(std::size_t bytes);  // returns whether bytes() has grown
  // revalidate() starts probing the current MTU again; confirm() records that it still works.
  void revalidate(Clock::time_point now);
  void confirm();
  bool is_broken() const { return state_ == State::broken; }  // revalidation failed

 private:
  enum class State : std::uint8_t { searching, revalidating, broken };
  void begin_next();

  const std::array<std::size_t, 3> lengths_;  // the longest first
  std::size_t at_ = 0;
  unsigned tries_ = 0;
  std::size_t bytes_;
  const std::size_t first_;
  State state_ = State::searching;
  Clock::time_point next_{};
};

}  // namespace syncline
