#pragma once
#include <array>
#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>

#include "node/link/enet_socket.h"
#include "node/link/transport.h"

struct _ENetEvent;

namespace syncline {

// One ENet connection, with one reliable, ordered channel per lane. It has its own ENet host, so
// the cost of a call does not grow with the number of members. Not thread-safe.
class EnetLink {
 public:
  struct Options {
    bool initiator = false;
    std::size_t datagram_bytes = 0;  // ENet's MTU; the initiator's value wins
  };
  // Callbacks from inside service(). They may use the wire, but not the link.
  struct Events {
    std::function<void()> connected;
    std::function<void(std::uint32_t code)> closed;  // by the peer or a timeout; the last event
    std::function<void(std::size_t lane, BytesView chunk)> chunk;  // in order within its lane
  };

  // Returns null if memory runs out. `wire` must outlive the link.
  static std::unique_ptr<EnetLink> create(const Options& options, EnetWire& wire);
  ~EnetLink();

  // Returns whether the peer will acknowledge the ENet datagram that begins with `head`. It will
  // not if the datagram has only acknowledgements.
  static bool expects_ack(BytesView head);

  // Receives, retransmits and sends. Returns early after calling `closed`.
  void service(Clock::time_point now, const Events& events);
  // Sends the enqueued chunks.
  void flush(Clock::time_point now);
  Clock::time_point next_timer(Clock::time_point now) const;
  // Takes a stall of this process out of the timeouts.
  void discount_stall(Clock::duration stall) { stalled_ += stall; }

  // Gives a chunk to ENet. The caller must bound in_flight_bytes() and undelivered_bytes().
  void enqueue(std::size_t lane, SharedBytes chunk);
  std::size_t in_flight_bytes() const;  // enqueued and not yet acknowledged
  // Returns the bytes from the lane's oldest unacknowledged chunk on. The peer may be buffering
  // them.
  std::size_t undelivered_bytes(std::size_t lane) const { return undelivered_[lane]; }

  // Raises the MTU. It never shrinks, because existing fragments would no longer fit.
  void raise_mtu(std::size_t datagram_bytes);

  // Returns the bytes of the lane acknowledged in order since the link began.
  std::uint64_t delivered_bytes(std::size_t lane) const { return delivered_[lane]; }

  bool idle() const { return undelivered_[0] + undelivered_[1] + undelivered_[2] == 0; }

  // Sets ENet's own limit on bytes in flight.
  void set_window(std::size_t bytes) { window_bytes_ = bytes; }
  struct Path {
    std::uint32_t rtt_ms = 0;
    std::uint64_t sent = 0, lost = 0;  // totals of ENet commands; `lost` counts retransmissions
    std::uint64_t acked_bytes = 0;
    std::uint32_t least_ms = 0;      // the shortest round trip in the last service(), or 0
    std::size_t datagram_bytes = 1;  // the MTU
  };
  Path path() const;

  // Both send `code` to the peer. Only close() waits for its acknowledgement and calls `closed`.
  void close(std::uint32_t code, Clock::time_point now);
  void close_now(std::uint32_t code, Clock::time_point now);

 private:
  struct Host;
  struct Chunk;

  EnetLink(EnetWire& wire, bool initiator);
  std::uint32_t enet_time(Clock::time_point now) const;
  void reapply_settings();
  void defer_timeouts(std::uint32_t now_ms);
  void read_acks(BytesView datagram);
  void defer_ping();
  void find_lost();
  void count_path();
  void limit_back_off();
  bool dispatch(const _ENetEvent& event, const Events& events);
  void chunk_acked(Chunk& handed);

  EnetWire& wire_;
  const std::uint32_t ping_ms_;
  std::array<std::deque<std::unique_ptr<Chunk>>, kLanes> chunks_;
  std::array<std::size_t, kLanes> undelivered_{};
  std::array<std::uint64_t, kLanes> delivered_{};
  std::size_t unsent_bytes_ = 0;  // enqueued since ENet last sent
  std::size_t window_bytes_ = 0;
  Clock::duration stalled_{0};
  std::uint64_t enqueued_bytes_ = 0, acked_bytes_ = 0, sent_ = 0, lost_ = 0;
  std::uint32_t last_sent_ = 0, last_lost_ = 0;
  std::optional<std::uint32_t> newest_acked_;  // its send time, by ENet's clock
  std::uint32_t least_ms_ = 0;
  std::uint32_t measured_ms_ = 0;  // when the last acknowledgement came, by ENet's clock
  bool timeouts_deferred_ = false;
  std::unique_ptr<Host> host_;  // declared last: its destructor releases the chunks
};

}  // namespace syncline
