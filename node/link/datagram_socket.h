#pragma once
#include <chrono>
#include <cstdint>
#include <memory>
#include <span>
#include <vector>

#include "node/link/datagram_address.h"

namespace syncline {

// A non-blocking UDP socket. It batches datagrams where the kernel can (UDP_SEGMENT, UDP_GRO,
// sendmmsg, recvmmsg). Datagrams that the kernel rejects are dropped. Not thread-safe.
class DatagramSocket {
 public:
  static constexpr std::size_t kDatagramBytes = 4352;  // the limit for sending only

  struct Options {
    bool batches = true;  // tests turn this off to get one system call per datagram
  };
  // Fails if the address is not local, in use or forbidden. The message names `listen`.
  static Result<std::unique_ptr<DatagramSocket>> bind(const HostPort& listen,
                                                      const Options& options);
  virtual ~DatagramSocket() = default;

  // Becomes readable when a datagram or bounce waits, or at the time given to wake_at().
  virtual int fd() const = 0;
  virtual Endpoint local() const = 0;
  virtual bool can_reach(const Endpoint& to) const = 0;  // false for IPv6 from an IPv4 socket

  // Returns a buffer of kDatagramBytes. Fill it and commit() before any other call.
  virtual std::span<std::uint8_t> reserve() = 0;
  virtual void commit(const UdpRoute& route, std::size_t size) = 0;
  // Sends one datagram now with "don't fragment". Returns false if it exceeds the local MTU.
  virtual bool send_unfragmented(const UdpRoute& route, std::span<const std::uint8_t> datagram) = 0;
  // Sends the committed datagrams. Returns false if the kernel's buffer is full; call again soon.
  // Unsent datagrams are kept until reserve() needs their space.
  virtual bool flush() = 0;

  struct Received {
    BytesView bytes;  // valid until pop()
    Endpoint from;
    Endpoint
        at{};  // the local IP address that it was sent to; may be left out if there is only one
    // A NAT or a stateful firewall drops an answer that comes from another address.
    UdpRoute way_back() const { return {from, at}; }
  };
  // Returns the next datagram. After returning null once, it returns null until woken().
  virtual const Received* peek() = 0;
  virtual void pop() = 0;

  // An ICMP "port unreachable". Anybody can forge one.
  struct Bounce {
    Endpoint to;  // the destination of the datagram that bounced
    Bytes head;   // its first bytes as the report quotes them, at most kBounceBytes
  };
  static constexpr std::size_t kBounceBytes = 16;
  // Returns a bounded number of waiting reports. fd() stays readable until all are taken.
  virtual std::vector<Bounce> take_bounces() = 0;
  // Returns whether fd() is readable now.
  virtual bool readable() const = 0;

  // Makes fd() readable at `time`. An earlier request stays in force if it is due or close to
  // `time`.
  virtual void wake_at(std::chrono::steady_clock::time_point time) = 0;
  virtual void woken() = 0;  // call when fd() was readable
};

}  // namespace syncline
