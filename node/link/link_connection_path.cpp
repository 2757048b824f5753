// Path MTU probes and pings (LINKS.md, "Path MTU").
#include <fmt/format.h>
#include <sodium.h>

#include <algorithm>
#include <array>

#include "node/link/link_connection.h"
#include "protocol/codec.h"

namespace syncline {
namespace {

// This bit of the first byte marks our own payloads. In ENet it means compression, which is off.
constexpr std::uint8_t kProbeFlag = 0x40, kProbe = kProbeFlag | 1, kProbeAnswer = kProbeFlag | 2;
constexpr std::size_t kProbeBytes = 5, kPingBytes = kSealBytes + kProbeBytes;
constexpr std::chrono::seconds kLaneStall{3};       // without a chunk arriving
constexpr std::size_t kStallPing = kPingBytes + 1;  // its number, which is that of no other probe

}  // namespace

bool LinkConnection::is_probe(std::uint8_t first_byte) { return (first_byte & kProbeFlag) != 0; }

std::size_t LinkConnection::chunk_bytes(std::size_t datagram_bytes) {
  constexpr std::size_t fragment_head_bytes = 28;  // of ENet, in a datagram that is one fragment
  // Whole fragments give all datagrams of a batch the same size.
  constexpr std::size_t fragments = 16;
  return (datagram_bytes - kSealBytes - fragment_head_bytes) * fragments;
}

// Detects an MTU black hole, and a device that loses batches of datagrams without an error.
// Timeouts cannot, because short and single datagrams still get through.
void LinkConnection::watch_lanes() {
  for (std::size_t lane = 0; lane < kLanes; ++lane) {
    Delivery& last = deliveries_[lane];
    const std::uint64_t bytes = enet_->delivered_bytes(lane);
    if (enet_->undelivered_bytes(lane) == 0 || bytes != last.bytes) {
      last = {bytes, now_};
      if (stalled_lane_ == lane) mtu_.confirm();
    } else if (now_ - last.since >= kLaneStall) {
      last.since = now_;
      stalled_lane_ = lane;
      mtu_.revalidate(now_);
      if (last.ping == Delivery::Ping::answered) may_batch_ = false;
      last.ping = Delivery::Ping::sent;
      send_ping(kStallPing);
    }
  }
  if (mtu_.is_broken())
    end(LinkEnd::none, fmt::format("datagrams of {} bytes do not arrive any more", mtu_.bytes()),
        now_);
}

// The peer may only have been busy, so the lanes get their full time again to make progress.
void LinkConnection::on_stall_ping_answered() {
  for (Delivery& last : deliveries_) {
    if (last.ping == Delivery::Ping::sent) last = {last.bytes, now_, Delivery::Ping::answered};
  }
}

// Sends the MTU probe that is due.
void LinkConnection::probe_path() {
  std::array<std::uint8_t, DatagramSocket::kDatagramBytes> buffer;
  for (auto bytes = mtu_.due(now_); bytes; bytes = mtu_.due(now_)) {
    const std::size_t sealed = seal_probe(buffer, kProbe, *bytes, *bytes);
    if (owner_.socket().send_unfragmented(route(), std::span(buffer).first(sealed))) return;
    mtu_.refused();
  }
}

// Sends the shortest possible probe, which the peer answers at once with the same number.
void LinkConnection::send_ping(std::size_t number) { send_alone(kProbe, number); }

// Sends a ping or an answer. It joins no batch, because it has to show whether those get lost.
void LinkConnection::send_alone(std::uint8_t kind, std::size_t number) {
  if (!channel_.can_send()) return;
  owner_.socket().commit(route(), seal_probe(owner_.socket().reserve(), kind, number, kPingBytes));
}

void LinkConnection::ping() { send_ping(kPingBytes); }

void LinkConnection::challenge() {
  constexpr std::uint32_t kLongerThanAnyProbe = 1U << 31;
  challenge_ = randombytes_random() | kLongerThanAnyProbe;
  send_ping(*challenge_);
}

// Seals a probe or an answer, padded with zeros. Returns its size.
std::size_t LinkConnection::seal_probe(std::span<std::uint8_t> buffer, std::uint8_t kind,
                                       std::size_t probed, std::size_t datagram_bytes) {
  Writer content;
  content.u8(kind), content.u32(static_cast<std::uint32_t>(probed));
  const std::span<std::uint8_t> into = buffer.subspan(kSealHeadBytes, datagram_bytes - kSealBytes);
  std::fill(std::copy(content.data().begin(), content.data().end(), into.begin()), into.end(),
            std::uint8_t{0});
  const std::size_t sealed = channel_.seal(buffer, into.size());
  sent_bytes_ += sealed;
  return sealed;
}

void LinkConnection::receive_probe(BytesView content) {
  Reader r(content);
  const std::uint8_t kind = r.u8();
  const std::size_t bytes = r.u32();
  if (!r.ok()) return;
  if (kind == kProbe) {
    send_alone(kProbeAnswer, bytes);
  } else if (kind == kProbeAnswer && bytes == kStallPing) {
    on_stall_ping_answered();
  } else if (kind == kProbeAnswer && challenge_ == bytes) {
    challenge_.reset();
  } else if (kind == kProbeAnswer && mtu_.answered(bytes)) {
    enet_->raise_mtu(bytes - kSealBytes);
    for (LaneSender& lane : lanes_) lane.set_chunk_bytes(chunk_bytes(bytes));
  }
}

}  // namespace syncline
