#include "node/link/enet_link.h"

#include <enet/enet.h>
#include <enet/time.h>

#include <algorithm>
#include <cstddef>
#include <cstring>

#include "node/link/enet_memory.h"
#include "protocol/check.h"

namespace syncline {
namespace {

// Ping intervals of an idle link. The responder pings only if the initiator's ping is late.
constexpr std::uint32_t kPingMs = 4000, kLatePingMs = 5000;
constexpr std::uint32_t kMeasureMs = 30'000;  // the responder still measures the RTT this often
constexpr std::uint32_t kTimeoutMs = 10'000;  // without an acknowledgement; the transport is faster
// ENet would send again after RTT + 4 * variance, and both fall to 1-2 ms on a LAN: a peer that is
// scheduled 5 ms late then has its whole window sent twice. A floor under the variance keeps the
// time-out above RTT + 24 ms.
constexpr std::uint32_t kVarianceFloorMs = 6;
// Datagrams may be reordered by this much, plus an eighth of the RTT.
constexpr std::uint32_t kReorderMs = 3;

// ENet's clock: the low 32 bits of the steady clock's milliseconds; ENet compares with wrap-around.
std::uint32_t enet_ms(Clock::time_point t) {
  return static_cast<std::uint32_t>(
      std::chrono::duration_cast<std::chrono::milliseconds>(t.time_since_epoch()).count());
}

// Returns whether ENet has commands that it has not sent yet.
bool has_unsent(ENetPeer& peer) {
  return !enet_list_empty(&peer.outgoingSendReliableCommands) ||
         !enet_list_empty(&peer.outgoingCommands) || !enet_list_empty(&peer.acknowledgements);
}

}  // namespace

struct EnetLink::Host {
  explicit Host(ENetHost* h) : host(h) {}
  ~Host() { enet_host_destroy(host); }
  Host(const Host&) = delete;
  Host& operator=(const Host&) = delete;
  ENetPeer& peer() const { return host->peers[0]; }
  ENetHost* host;
};

struct EnetLink::Chunk {
  EnetLink* link;
  SharedBytes chunk;
  std::size_t lane, bytes;
  bool done = false;
};

EnetLink::EnetLink(EnetWire& wire, bool initiator)
    : wire_(wire), ping_ms_(initiator ? kPingMs : kLatePingMs) {}
EnetLink::~EnetLink() = default;

std::unique_ptr<EnetLink> EnetLink::create(const Options& options, EnetWire& wire) {
  use_enet_pools();
  std::unique_ptr<EnetLink> link(new EnetLink(wire, options.initiator));
  ENetHost* host = enet_host_create(nullptr, 1, kLanes, 0, 0);
  if (!host) return nullptr;
  link->host_ = std::make_unique<Host>(host);
  const std::size_t mtu = std::min<std::size_t>(options.datagram_bytes, ENET_PROTOCOL_MAXIMUM_MTU);
  host->mtu = host->peers[0].mtu = static_cast<enet_uint32>(mtu);
  host->peers[0].data = link.get();
  host->intercept = [](ENetHost* h, ENetEvent*) {
    EnetLink& self = *static_cast<EnetLink*>(h->peers[0].data);
    self.read_acks({reinterpret_cast<const char*>(h->receivedData), h->receivedDataLength});
    self.defer_ping();
    return 0;  // lets ENet process the datagram
  };
  if (options.initiator) {
    const ENetAddress address{kEnetHost, kEnetPort};
    if (!enet_host_connect(host, &address, kLanes, 0)) return nullptr;
  }
  return link;
}

void EnetLink::raise_mtu(std::size_t datagram_bytes) {
  enet_uint32& mtu = host_->peer().mtu;
  mtu = std::max(mtu, static_cast<enet_uint32>(
                          std::min<std::size_t>(datagram_bytes, ENET_PROTOCOL_MAXIMUM_MTU)));
}

std::uint32_t EnetLink::enet_time(Clock::time_point now) const { return enet_ms(now - stalled_); }

// Must run before every call to ENet, which changes these settings.
void EnetLink::reapply_settings() {
  ENetPeer& peer = host_->peer();
  peer.windowSize = static_cast<enet_uint32>(window_bytes_);
  peer.roundTripTimeVariance = std::max(peer.roundTripTimeVariance, kVarianceFloorMs);
}

// ENet checks timeouts before it receives. After a stall, the waiting acknowledgements must be read
// first.
void EnetLink::defer_timeouts(std::uint32_t now_ms) {
  ENetPeer& peer = host_->peer();
  const bool due = !enet_list_empty(&peer.sentReliableCommands) &&
                   ENET_TIME_GREATER_EQUAL(now_ms, peer.nextTimeout);
  timeouts_deferred_ = due && !timeouts_deferred_;
  if (timeouts_deferred_) peer.nextTimeout = now_ms + 1;
}

// Only such a datagram has its send time in the header, for the acknowledgement to echo.
bool EnetLink::expects_ack(BytesView head) {
  ENetProtocolHeader header;
  if (head.size() < sizeof header) return false;
  std::memcpy(&header, head.data(), sizeof header);
  return (ENET_NET_TO_HOST_16(header.peerID) & ENET_PROTOCOL_HEADER_FLAG_SENT_TIME) != 0;
}

// Reads the acknowledgements at the start of a datagram. Each echoes a send time, for find_lost().
void EnetLink::read_acks(BytesView datagram) {
  if (datagram.size() < sizeof(ENetProtocolHeader)) return;
  datagram.remove_prefix(expects_ack(datagram) ? sizeof(ENetProtocolHeader)
                                               : offsetof(ENetProtocolHeader, sentTime));
  const enet_uint32 now = host_->host->serviceTime;
  ENetProtocolAcknowledge ack;
  while (datagram.size() >= sizeof ack) {
    std::memcpy(&ack, datagram.data(), sizeof ack);
    if ((ack.header.command & ENET_PROTOCOL_COMMAND_MASK) != ENET_PROTOCOL_COMMAND_ACKNOWLEDGE)
      return;
    // Only the low 16 bits of the time are sent.
    const enet_uint32 rtt = (now - ENET_NET_TO_HOST_16(ack.receivedSentTime)) & 0xFFFF;
    if (!newest_acked_ || ENET_TIME_LESS(*newest_acked_, now - rtt)) newest_acked_ = now - rtt;
    measured_ms_ = now;
    least_ms_ = std::min(least_ms_ == 0 ? UINT32_MAX : least_ms_, std::max(1u, rtt));
    datagram.remove_prefix(sizeof ack);
  }
}

// Suppresses the responder's ping while the initiator's pings arrive. lastReceiveTime is zero until
// ENet has measured a round trip.
void EnetLink::defer_ping() {
  ENetPeer& peer = host_->peer();
  const enet_uint32 now = host_->host->serviceTime;
  if (ping_ms_ == kLatePingMs && peer.lastReceiveTime != 0 && now - measured_ms_ < kMeasureMs)
    peer.lastReceiveTime = now;
}

// Fast retransmit: a datagram is lost if a clearly later one was acknowledged. Waiting for ENet's
// timeout would block the lane for another round trip.
void EnetLink::find_lost() {
  if (!newest_acked_) return;
  ENetPeer& peer = host_->peer();
  const enet_uint32 overtaken = *newest_acked_ - (kReorderMs + peer.roundTripTime / 8);
  ENetList& sent = peer.sentReliableCommands;  // in the order of sending
  for (auto* at = enet_list_begin(&sent); at != enet_list_end(&sent); at = enet_list_next(at)) {
    auto& command = *reinterpret_cast<ENetOutgoingCommand*>(at);
    if (!ENET_TIME_LESS(command.sentTime, overtaken)) return;
    command.roundTripTimeout = 0;  // expires now; ENet sets a new timeout when it resends
    peer.nextTimeout = host_->host->serviceTime;
  }
}

// ENet's counters start again every ten seconds.
void EnetLink::count_path() {
  const ENetPeer& peer = host_->peer();
  sent_ += peer.packetsSent - (peer.packetsSent < last_sent_ ? 0 : last_sent_);
  const std::uint64_t lost = peer.packetsLost - (peer.packetsLost < last_lost_ ? 0 : last_lost_);
  lost_ += lost;
  last_sent_ = peer.packetsSent;
  last_lost_ = peer.packetsLost;
  unsent_bytes_ = 0;
  if (lost > 0) limit_back_off();
  acked_bytes_ = std::max(acked_bytes_, enqueued_bytes_ - in_flight_bytes());
}

// Allows a timeout to double only once; the window handles congestion. ENet doubles it at every
// loss and checks only the oldest command, so a few losses can stall a link for seconds. Measured
// with `link_bench paths`: 720 instead of 590 Mbit/s at 40 ms and 1 % loss, 412 instead of 310 on a
// 500 Mbit/s line, and no more stalls at 10 Mbit/s.
void EnetLink::limit_back_off() {
  ENetPeer& peer = host_->peer();
  const enet_uint32 most = 2 * (peer.roundTripTime + 4 * peer.roundTripTimeVariance);
  ENetList& sent = peer.sentReliableCommands;
  for (auto* at = enet_list_begin(&sent); at != enet_list_end(&sent); at = enet_list_next(at)) {
    auto& command = *reinterpret_cast<ENetOutgoingCommand*>(at);
    command.roundTripTimeout = std::min(command.roundTripTimeout, most);
  }
  if (enet_list_empty(&sent)) return;
  const auto& oldest = *reinterpret_cast<ENetOutgoingCommand*>(enet_list_begin(&sent));
  peer.nextTimeout = oldest.sentTime + oldest.roundTripTimeout;
}

void EnetLink::service(Clock::time_point now, const Events& events) {
  reapply_settings();
  least_ms_ = 0;
  defer_timeouts(enet_time(now));
  const EnetScope scope(wire_, enet_time(now));
  ENetEvent event;
  int more = enet_host_service(host_->host, &event, 0);
  while (more > 0 && dispatch(event, events)) more = enet_host_check_events(host_->host, &event);
  find_lost();
  count_path();
}

// Returns false if the link has ended.
bool EnetLink::dispatch(const ENetEvent& event, const Events& events) {
  switch (event.type) {
    case ENET_EVENT_TYPE_CONNECT:
      // Jitter would otherwise shrink the window of reliable data down to one packet.
      enet_peer_throttle_configure(event.peer, ENET_PEER_PACKET_THROTTLE_INTERVAL,
                                   ENET_PEER_PACKET_THROTTLE_SCALE, 0);
      enet_peer_ping_interval(event.peer, ping_ms_);
      enet_peer_timeout(event.peer, ENET_PEER_TIMEOUT_LIMIT, kTimeoutMs, kTimeoutMs);
      events.connected();
      return true;
    case ENET_EVENT_TYPE_DISCONNECT:
      events.closed(event.data);
      return false;
    case ENET_EVENT_TYPE_RECEIVE:
      if (event.channelID < kLanes)
        events.chunk(event.channelID,
                     {reinterpret_cast<const char*>(event.packet->data), event.packet->dataLength});
      enet_packet_destroy(event.packet);
      return true;
    case ENET_EVENT_TYPE_NONE:
      break;
  }
  return true;
}

void EnetLink::flush(Clock::time_point now) {
  reapply_settings();
  const EnetScope scope(wire_, enet_time(now));
  enet_host_flush(host_->host);
  count_path();
}

Clock::time_point EnetLink::next_timer(Clock::time_point now) const {
  const ENetPeer& peer = host_->peer();
  const enet_uint32 at = enet_time(now);
  const bool connected = peer.state == ENET_PEER_STATE_CONNECTED;
  const auto in_ms = [&](enet_uint32 due) {
    const auto left = static_cast<std::int32_t>(due - at);
    return now + std::chrono::milliseconds(std::clamp(left, 1, 10'000));
  };
  if (!enet_list_empty(const_cast<ENetList*>(&peer.sentReliableCommands)))
    return in_ms(peer.nextTimeout);
  if (has_unsent(host_->peer())) return in_ms(at + 1);
  return connected ? in_ms(peer.lastReceiveTime + ping_ms_) : in_ms(at + ping_ms_);
}

void EnetLink::enqueue(std::size_t lane, SharedBytes chunk) {
  auto handed = std::make_unique<Chunk>(Chunk{this, std::move(chunk), lane, 0});
  handed->bytes = handed->chunk.size();
  ENetPacket* packet = enet_packet_create(handed->chunk.data(), handed->bytes,
                                          ENET_PACKET_FLAG_RELIABLE | ENET_PACKET_FLAG_NO_ALLOCATE);
  CHECK(packet);  // ENet aborts when out of memory
  packet->userData = handed.get();
  packet->freeCallback = [](ENetPacket* p) {
    auto& done = *static_cast<Chunk*>(p->userData);
    done.link->chunk_acked(done);
  };
  unsent_bytes_ += handed->bytes;
  enqueued_bytes_ += handed->bytes;
  undelivered_[lane] += handed->bytes;
  chunks_[lane].push_back(std::move(handed));
  if (enet_peer_send(&host_->peer(), static_cast<enet_uint8>(lane), packet) != 0)
    enet_packet_destroy(packet);
}

void EnetLink::chunk_acked(Chunk& handed) {
  handed.done = true;
  handed.chunk = {};
  auto& lane = chunks_[handed.lane];
  const std::size_t at = handed.lane;
  while (!lane.empty() && lane.front()->done) {
    undelivered_[at] -= lane.front()->bytes;
    delivered_[at] += lane.front()->bytes;
    lane.pop_front();
  }
}

// Our window is smaller than ENet's, so data never queues inside ENet.
std::size_t EnetLink::in_flight_bytes() const {
  return host_->peer().reliableDataInTransit + unsent_bytes_;
}

EnetLink::Path EnetLink::path() const {
  const ENetPeer& peer = host_->peer();
  return {peer.roundTripTime, sent_, lost_, acked_bytes_, least_ms_, peer.mtu};
}

void EnetLink::close(std::uint32_t code, Clock::time_point now) {
  const EnetScope scope(wire_, enet_time(now));
  enet_peer_disconnect(&host_->peer(), code);
  enet_host_flush(host_->host);
}

void EnetLink::close_now(std::uint32_t code, Clock::time_point now) {
  const EnetScope scope(wire_, enet_time(now));
  enet_peer_disconnect_now(&host_->peer(), code);
}

}  // namespace syncline
