#include "node/link/link_connection.h"

#include <algorithm>
#include <cstring>

#include "protocol/limits.h"

namespace syncline {
namespace {

constexpr std::size_t kControl = static_cast<std::size_t>(Lane::control);
constexpr std::size_t kSmall = static_cast<std::size_t>(Lane::small);
constexpr std::size_t kBulk = static_cast<std::size_t>(Lane::bulk);
constexpr std::chrono::milliseconds kPaceStep{1};
// A burst waits at its writer for acknowledgements, so the small lane is often empty in between.
constexpr std::chrono::milliseconds kSaturationLingers{250};

// Bytes that each lane may add to a full window, so that it never waits for bulk data.
constexpr std::array<std::size_t, kLanes> kReserve{512 * 1024, 256 * 1024, 0};
// A saturated lane uses its reserve all the time, as a queue before the bottleneck. So it gets only
// what the path delivers in this time. On a line of 10 Mbit/s, the whole reserve overflowed that
// queue, and one of two connections got almost nothing through for 50 s.
constexpr std::chrono::milliseconds kSaturatedQueue{50};
// With more than this, the small lane is *saturated*. One pushed file goes before all bulk data.
constexpr std::size_t kSaturatedBytes = limits::inline_content_bytes + (16 << 10);
constexpr std::size_t kBacklogPerBulkChunk = 2 * limits::inline_content_bytes;
constexpr std::array<std::size_t, kLanes> kQueueBytes{limits::link_control_queue_bytes,
                                                      limits::link_small_queue_bytes,
                                                      limits::link_bulk_queue_bytes};

constexpr std::array<std::size_t, kLanes> kUndelivered{limits::link_undelivered_fast_bytes,
                                                       limits::link_undelivered_fast_bytes,
                                                       limits::link_undelivered_bulk_bytes};

std::uint64_t epoch_ms(Clock::time_point t) {
  return static_cast<std::uint64_t>(
      std::chrono::duration_cast<std::chrono::milliseconds>(t.time_since_epoch()).count());
}

const char* describe(std::uint32_t code) {
  switch (static_cast<LinkEnd>(code)) {
    case LinkEnd::none:
      return "the other server stopped answering";
    case LinkEnd::stopping:
      return "the other server is stopping";
    case LinkEnd::not_member:
      return "the other server does not count this server as part of the cluster";
    case LinkEnd::replaced:
      return "the other server has a newer connection";
    case LinkEnd::finished:
      return "the other server is done";
    case LinkEnd::overflow:
      return "the other server's queue to this server overflowed";
    case LinkEnd::broken:
      return "the other server could not read what this server sent";
  }
  return "closed by the other server";
}

}  // namespace

std::unique_ptr<LinkConnection> LinkConnection::create(const Identity& identity,
                                                       const HandshakeDone& done,
                                                       const Tuning& tuning, LinkOwner& owner,
                                                       Clock::time_point now) {
  const std::size_t thought = identity.remote.is_loopback() ? PathMtu::kLongest : PathMtu::kBase;
  const std::size_t bytes = tuning.datagram_bytes == 0 ? thought : tuning.datagram_bytes;
  std::unique_ptr<LinkConnection> self(
      new LinkConnection(identity, done, tuning, owner, bytes, now));
  self->enet_ = EnetLink::create({identity.initiator, bytes - kSealBytes}, *self);
  if (!self->enet_) return nullptr;
  return self;
}

LinkConnection::LinkConnection(const Identity& identity, const HandshakeDone& done,
                               const Tuning& tuning, LinkOwner& owner, std::size_t datagram_bytes,
                               Clock::time_point now)
    : identity_(identity),
      owner_(owner),
      channel_(tuning.keys),
      session_(done.session),
      born_(now),
      now_(now),
      last_heard_(now),
      confirmed_(identity.initiator),
      lanes_{LaneSender(chunk_bytes(datagram_bytes)), LaneSender(chunk_bytes(datagram_bytes)),
             LaneSender(chunk_bytes(datagram_bytes))},
      mtu_(datagram_bytes, identity.remote),
      probes_(tuning.probes && identity.role == Role::member) {
  channel_.install(done.secrets, identity.initiator, epoch_ms(now));
}

void LinkConnection::end(LinkEnd code, const std::string& reason, Clock::time_point now) {
  if (over()) return;
  reason_ = reason;
  if (code != LinkEnd::none && channel_.can_send())
    enet_->close_now(static_cast<std::uint32_t>(code), now);
}

void LinkConnection::renew(const HandshakeDone& done, bool initiator, Clock::time_point now) {
  channel_.install(done.secrets, initiator, epoch_ms(now));
  if (initiator) keep_alive();
}

void LinkConnection::keep_alive() { enet_send({}); }

// Prefetches the bytes after the chunk. They are usually sent next, and are in another core's
// cache.
static void fetch_next(BytesView chunk) {
  constexpr std::size_t line_bytes = 64, worth_it = 512;
  if (chunk.size() < worth_it) return;
  for (std::size_t at = 0; at < chunk.size(); at += line_bytes)
    __builtin_prefetch(chunk.data() + chunk.size() + at);
}

void LinkConnection::enet_send(std::span<const BytesView> pieces) {
  if (!channel_.can_send()) return;
  const std::span<std::uint8_t> buffer = owner_.socket().reserve();
  std::size_t size = 0;
  for (BytesView piece : pieces) {
    if (kSealBytes + size + piece.size() > buffer.size()) return;  // the peer may choose ENet's MTU
    if (!piece.empty())
      std::memcpy(buffer.data() + kSealHeadBytes + size, piece.data(), piece.size());
    size += piece.size();
  }
  if (!pieces.empty()) fetch_next(pieces.back());
  const std::size_t sealed = channel_.seal(buffer, size);
  std::memcpy(sent_head_.data(), buffer.data(), sent_head_.size());
  owner_.socket().commit(route(!pieces.empty() && EnetLink::expects_ack(pieces.front())), sealed);
  sent_bytes_ += sealed;
}

std::size_t LinkConnection::enet_receive(std::span<std::uint8_t> out) {
  while (const DatagramSocket::Received* datagram = owner_.next_for(*this)) {
    const auto opened = channel_.open(datagram->bytes, out, epoch_ms(now_));
    if (opened) heard(*datagram, *opened);
    owner_.socket().pop();
    if (!opened || opened->size == 0) continue;
    if (!is_probe(out[0])) return opened->size;
    receive_probe({reinterpret_cast<const char*>(out.data()), opened->size});
  }
  return 0;
}

void LinkConnection::heard(const DatagramSocket::Received& datagram,
                           const SecureChannel::Opened& opened) {
  confirmed_ = true;
  last_heard_ = now_;
  detector_.heard();
  unanswered_since_ = Clock::time_point::max();
  received_bytes_ += datagram.bytes.size();
  if (!opened.newest) return;
  // Follows a peer whose address or NAT port has changed.
  identity_.remote = datagram.from;
  // The initiator leaves its own address to the routing table, which may change.
  if (!identity_.initiator) identity_.called_at = datagram.at;
}

void LinkConnection::service(Clock::time_point now) {
  now_ = now;
  dirty_ = true;
  const EnetLink::Events events{
      .connected =
          [this] {
            up_ = true;
            owner_.link_connected(*this);
          },
      .closed = [this](std::uint32_t code) { peer_closed(code); },
      .chunk = [this](std::size_t lane, BytesView chunk) { take_chunk(lane, chunk); },
  };
  enet_->service(now, events);
  if (!over() && channel_.expired(epoch_ms(now)))
    end(LinkEnd::none, "the keys could not be renewed", now);
  channel_.tick(epoch_ms(now));
  if (probes_ && up_ && !over()) {
    watch_lanes();
    probe_path();
  }
  set_due(now);
}

// The receiver index is random: a forger who cannot see the link's datagrams must guess 32 bits.
void LinkConnection::bounced(const DatagramSocket::Bounce& bounce) {
  const BytesView head(sent_head_.data(), sent_head_.size());
  if (bounce.to == remote() && bounce.head.starts_with(head)) detector_.report_port_closed();
}

void LinkConnection::watch_peer(bool urgent, Clock::time_point now) {
  if (up_ && identity_.role == Role::member) detector_.expect_answer(urgent || !enet_->idle(), now);
}

void LinkConnection::check_peer(bool urgent, Clock::time_point now) {
  if (over()) return;
  switch (detector_.check(now, std::chrono::microseconds(rtt_us()), urgent)) {
    case FailureDetector::Verdict::wait:
      return;
    case FailureDetector::Verdict::ping:
      return ping();
    case FailureDetector::Verdict::port_closed:
      return end(LinkEnd::none, "its port is closed; check whether synclined is running there",
                 now);
    case FailureDetector::Verdict::timed_out:
      return end(LinkEnd::none, "no answer to pings while a request was waiting", now);
  }
}

void LinkConnection::peer_closed(std::uint32_t code) {
  if (over()) return;
  if (closing_) {
    reason_ = "done";
  } else {
    reason_ = describe(code);
    disowned_ = static_cast<LinkEnd>(code) == LinkEnd::not_member;
  }
}

void LinkConnection::take_chunk(std::size_t lane, BytesView chunk) {
  if (over()) return;
  LaneReceiver& receiver = receivers_[lane];
  receiver.feed(chunk);
  while (auto message = receiver.next()) {
    owner_.link_message(*this, static_cast<Lane>(lane), *std::move(message));
    if (over()) return;
  }
  if (receiver.broken())
    end(LinkEnd::broken, "the other server sent a message longer than allowed", now_);
}

bool LinkConnection::push(Lane lane, const SharedParts& message, Clock::time_point now) {
  const std::size_t bytes = size_of(message);
  const auto at = static_cast<std::size_t>(lane);
  if (over() || finishing_ || !up_) return false;
  if (bytes > limits::message_bytes) {  // the size of an answer may depend on what peers have sent
    end(LinkEnd::overflow, "a message for the other server was longer than allowed", now);
    return false;
  }
  if (lanes_[at].bytes() + bytes > kQueueBytes[at]) {
    refused_[at] = true;
    if (lane == Lane::control)
      end(LinkEnd::overflow, "too many control messages were waiting", now);
    return false;
  }
  lanes_[at].push(message);
  dirty_ = true;
  return true;
}

void LinkConnection::pump(Clock::time_point now) {
  now_ = now;
  if (over() || !up_ || (!dirty_ && paced_until_ > now)) return;
  dirty_ = false;
  if (lanes_[kSmall].bytes() + enet_->undelivered_bytes(kSmall) > kSaturatedBytes)
    saturated_until_ = now + kSaturationLingers;
  const bool is_saturated = now < saturated_until_;
  // A saturated lane has little reserve until the window has grown, so it must make the window
  // grow.
  const bool small_waits = lanes_[kSmall].bytes() > 0 && (is_saturated || is_stream(kSmall));
  const bool waits = lanes_[kBulk].bytes() > 0 || small_waits;
  const bool limited =
      waits && (enet_->in_flight_bytes() >= window_.bytes() || window_.paced_until() > now);
  window_.update(enet_->path(), limited, now);
  // Keep ENet's window wider than ours, so that only ours limits.
  enet_->set_window(window_.bytes() + 2 * kReserve[0]);
  fill_window(is_saturated);
  enet_->flush(now);
  if (!enet_->idle()) unanswered_since_ = std::min(unanswered_since_, now);
  const bool idle = enet_->idle() && lanes_[0].bytes() + lanes_[1].bytes() + lanes_[2].bytes() == 0;
  if (finishing_ && !closing_ && idle) {
    closing_ = true;
    enet_->close(static_cast<std::uint32_t>(LinkEnd::finished), now);
  }
  set_due(now);
}

// Returns whether the lane carries enough to be paced. Many small files count like a large one.
bool LinkConnection::is_stream(std::size_t lane) const {
  return lane == kBulk || (lane == kSmall && enet_->undelivered_bytes(lane) >= kReserve[lane]);
}

// Moves one chunk of the lane to ENet, if fewer than `most_in_flight` bytes are in flight and the
// pacing allows it. Returns whether it did.
bool LinkConnection::send_chunk(std::size_t lane, std::size_t most_in_flight) {
  if (lanes_[lane].bytes() == 0 || enet_->in_flight_bytes() >= most_in_flight ||
      enet_->undelivered_bytes(lane) >= kUndelivered[lane])
    return false;
  Clock::time_point at = lane == kControl ? now_ : owner_.upload_rate().free_at(now_);
  const bool paced = is_stream(lane);
  if (paced) at = std::max(at, window_.paced_until());
  if (at > now_) {
    paced_until_ = std::min(paced_until_, std::max(at, now_ + kPaceStep));
    return false;
  }
  auto chunk = lanes_[lane].pop();
  if (lane != kControl) {
    owner_.upload_rate().count_sent(chunk.size(), now_);
    served_ = now_;
  }
  if (paced) window_.count_sent(chunk.size(), now_);
  if (lane == kSmall) window_.count_small(now_);
  if (enet_->undelivered_bytes(lane) == 0) deliveries_[lane].since = now_;
  enet_->enqueue(lane, std::move(chunk));
  return true;
}

// Moves chunks from the lanes to ENet, in order of priority. A saturated small lane keeps its
// reserve in use, and the queue that this causes shrinks the window, which would keep a
// photo off the link. So bulk data then shares that reserve and gets every second chunk,
// or more if the small lane has a long backlog.
void LinkConnection::fill_window(bool is_saturated) {
  paced_until_ = Clock::time_point::max();
  while (send_chunk(kControl, window_.bytes() + kReserve[kControl])) continue;
  const std::size_t reserve = is_saturated
                                  ? std::min(kReserve[kSmall], window_.bytes_in(kSaturatedQueue))
                                  : kReserve[kSmall];
  while (true) {
    const std::size_t backlog = lanes_[kSmall].bytes();
    const bool is_bulks_turn =
        is_saturated && (backlog == 0 || bulk_in_a_row_ <= backlog / kBacklogPerBulkChunk);
    if (is_bulks_turn && send_chunk(kBulk, window_.bytes() + reserve))
      ++bulk_in_a_row_;
    else if (send_chunk(kSmall, window_.bytes() + reserve))
      bulk_in_a_row_ = 0;
    else
      break;
  }
  // Small messages in flight must not use up what bulk data gets of a shared window.
  const std::size_t bulk_limit =
      std::min(window_.bytes(), window_.bulk_bytes(now_) + enet_->undelivered_bytes(kSmall));
  while (send_chunk(kBulk, bulk_limit)) continue;
}

bool LinkConnection::notify_writable() {
  bool told = false;
  for (std::size_t lane = 0; lane < kLanes; ++lane) {
    if (over()) break;
    if (!refused_[lane] || lanes_[lane].bytes() > kQueueBytes[lane] / 2) continue;
    refused_[lane] = false;
    owner_.link_writable(*this, static_cast<Lane>(lane));
    told = true;
  }
  return told;
}

// Call only after doing work. A deadline recomputed from `now` on every turn would never arrive.
void LinkConnection::set_due(Clock::time_point now) {
  due_ = std::min(enet_->next_timer(now), paced_until_);
  if (probes_ && up_) due_ = std::min(due_, mtu_.next());
}

}  // namespace syncline
