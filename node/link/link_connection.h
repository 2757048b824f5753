#pragma once
#include <algorithm>
#include <array>
#include <memory>
#include <string>

#include "node/link/congestion_window.h"
#include "node/link/datagram_socket.h"
#include "node/link/enet_link.h"
#include "node/link/failure_detector.h"
#include "node/link/link_lane.h"
#include "node/link/path_mtu.h"
#include "node/link/rate_limiter.h"
#include "protocol/crypto/handshake.h"

namespace syncline {

class LinkConnection;

// The services that a connection needs from its transport.
class LinkOwner {
 public:
  virtual ~LinkOwner() = default;
  virtual DatagramSocket& socket() = 0;
  virtual RateLimiter& upload_rate() = 0;  // shared by all connections
  // Returns the next datagram if it is for this connection and the read budget allows, else null.
  virtual const DatagramSocket::Received* next_for(const LinkConnection& connection) = 0;
  virtual void link_connected(LinkConnection& connection) = 0;
  virtual void link_message(LinkConnection& connection, Lane lane, SharedBytes message) = 0;
  virtual void link_writable(LinkConnection& connection, Lane lane) = 0;
};

// The reason for closing a link, as sent to the peer.
enum class LinkEnd : std::uint32_t {
  none = 0,
  stopping = 1,
  not_member = 2,
  replaced = 3,
  finished = 4,
  overflow = 5,
  broken = 6
};

// One link after its handshake: lanes on top of ENet on top of encrypted datagrams. The transport
// owns it, and destroys it once over() is true.
class LinkConnection final : private EnetWire {
 public:
  enum class Role : std::uint8_t { member, join_out, join_in };
  struct Identity {
    std::uint64_t id = 0;
    Role role = Role::member;
    bool initiator = false;
    NodeId node;  // member only
    Key32 peer_key;
    TokenId token_id{};  // joins only
    Endpoint remote;
    bool calls_gone = false;  // this node has dialed a former member; never reported as a link
    Endpoint called_at{};     // a responder's own address, to which the initiator sends
  };
  struct Tuning {
    SecureChannel::Limits keys;
    std::size_t datagram_bytes = 0;  // the initial MTU; 0 picks a safe default
    bool probes = true;              // enables path MTU discovery
  };
  // Returns null if memory runs out. `owner` must outlive the connection.
  static std::unique_ptr<LinkConnection> create(const Identity& identity, const HandshakeDone& done,
                                                const Tuning& tuning, LinkOwner& owner,
                                                Clock::time_point now);

  const Identity& identity() const { return identity_; }
  const Endpoint& remote() const { return identity_.remote; }
  std::uint64_t session() const { return session_; }
  Clock::time_point born() const { return born_; }
  Clock::time_point last_heard() const { return last_heard_; }
  // Returns since when the peer has been silent with data unacknowledged, or time_point::max().
  Clock::time_point unanswered_since() const { return unanswered_since_; }
  // Returns whether the peer has used the session keys, which rules out a replayed init.
  bool confirmed() const { return confirmed_; }
  bool up() const { return up_; }
  SecureChannel& channel() { return channel_; }
  std::uint64_t sent_bytes() const { return sent_bytes_; }
  std::uint64_t received_bytes() const { return received_bytes_; }
  std::uint32_t rtt_us() const { return enet_->path().rtt_ms * 1000; }

  // Returns whether the link has ended. An ended link must not be serviced.
  bool over() const { return !reason_.empty(); }
  const std::string& reason() const { return reason_; }
  // Returns whether the peer ended the link because it does not list this node as a member.
  bool disowned() const { return disowned_; }
  // Ends the link now. Sends `code` to the peer unless it is LinkEnd::none.
  void end(LinkEnd code, const std::string& reason, Clock::time_point now);
  // Ends the link once all queued messages are acknowledged.
  void finish() { finishing_ = dirty_ = true; }

  void renew(const HandshakeDone& done, bool initiator,
             Clock::time_point now);  // installs new keys
  void keep_alive();                  // sends an empty datagram
  void ping();                        // sends a datagram that the peer answers at once
  // Sends a ping with a new number, which the peer's answer repeats. is_challenged() is true until
  // the answer to the latest one arrives. A challenge that is lost is not repeated.
  void challenge();
  bool is_challenged() const { return challenge_.has_value(); }

  bool push(Lane lane, const SharedParts& message, Clock::time_point now);
  std::size_t queued_bytes(Lane lane) const {
    return lanes_[static_cast<std::size_t>(lane)].bytes();
  }

  void service(Clock::time_point now);
  // Takes a stall of this process out of the timeouts. last_heard() advances to `heard_at_most` at
  // most.
  void discount_stall(Clock::duration stall, Clock::time_point heard_at_most) {
    enet_->discount_stall(stall);
    last_heard_ = std::max(last_heard_, std::min(last_heard_ + stall, heard_at_most));
    if (unanswered_since_ != Clock::time_point::max())
      unanswered_since_ = std::max(unanswered_since_ + stall, last_heard_);
  }
  // Sends as much queued data as the congestion window allows.
  void pump(Clock::time_point now);
  // Calls link_writable() for lanes that have space again. If it returns true, call pump().
  bool notify_writable();
  // Returns when this link last took from the upload rate.
  Clock::time_point served() const { return served_; }
  // Returns when service() is due even if no datagram arrives.
  Clock::time_point due() const { return due_; }

  // Failure detection. `urgent`: see Transport::set_urgent().
  // Takes the report as a hint if it quotes a datagram of this link.
  void bounced(const DatagramSocket::Bounce& bounce);
  // Starts or stops counting the peer's silence. Call after pump().
  void watch_peer(bool urgent, Clock::time_point now);
  // Pings a silent peer, or ends the link. Call at peer_check_due(), after reading the socket.
  void check_peer(bool urgent, Clock::time_point now);
  Clock::time_point peer_check_due() const { return detector_.due(); }

 private:
  LinkConnection(const Identity& identity, const HandshakeDone& done, const Tuning& tuning,
                 LinkOwner& owner, std::size_t datagram_bytes, Clock::time_point now);
  void enet_send(std::span<const BytesView> pieces) override;
  std::size_t enet_receive(std::span<std::uint8_t> out) override;
  // Only a datagram that expects an acknowledgement may join a batch. Its loss stalls one of our
  // lanes, which is how watch_lanes() notices a device that loses batches.
  UdpRoute route(bool expects_ack = false) const {
    return {identity_.remote, identity_.called_at, may_batch_ && expects_ack};
  }
  void heard(const DatagramSocket::Received& datagram, const SecureChannel::Opened& opened);
  void take_chunk(std::size_t lane, BytesView chunk);
  void peer_closed(std::uint32_t code);
  bool is_stream(std::size_t lane) const;
  bool send_chunk(std::size_t lane, std::size_t most_in_flight);
  void fill_window(bool is_saturated);
  void set_due(Clock::time_point now);

  // link_connection_path.cpp: path MTU probes and pings
  static std::size_t chunk_bytes(std::size_t datagram_bytes);
  static bool is_probe(std::uint8_t first_byte);  // tells our own payloads from ENet's
  void watch_lanes();
  void probe_path();
  void send_ping(std::size_t number);
  void send_alone(std::uint8_t kind, std::size_t number);
  void on_stall_ping_answered();
  std::size_t seal_probe(std::span<std::uint8_t> buffer, std::uint8_t kind, std::size_t probed,
                         std::size_t datagram_bytes);
  void receive_probe(BytesView content);

  Identity identity_;
  LinkOwner& owner_;
  SecureChannel channel_;
  std::uint64_t session_;
  const Clock::time_point born_;
  Clock::time_point now_, last_heard_, unanswered_since_ = Clock::time_point::max();
  Clock::time_point due_{};  // initially at once
  Clock::time_point served_{};
  // When pacing or the rate limit lets the next chunk out.
  Clock::time_point paced_until_ = Clock::time_point::max();
  bool confirmed_, up_ = false, finishing_ = false, closing_ = false;
  bool dirty_ = true;  // something changed since the last pump()
  bool disowned_ = false;
  std::uint8_t bulk_in_a_row_ = 0;  // chunks that have passed the small lane since its last one
  Clock::time_point saturated_until_{};  // until then, the small lane counts as saturated
  std::string reason_;
  std::array<LaneSender, kLanes> lanes_;
  std::array<LaneReceiver, kLanes> receivers_;
  std::array<bool, kLanes> refused_{};
  CongestionWindow window_;
  PathMtu mtu_;
  FailureDetector detector_;
  std::optional<std::uint32_t> challenge_;  // the number of the one that is unanswered
  std::array<char, 5> sent_head_{};         // type and receiver index of the last datagram sent
  struct Delivery {
    std::uint64_t bytes = 0;
    Clock::time_point since{};
    enum class Ping : std::uint8_t { none, sent, answered } ping = Ping::none;  // during a stall
  };
  std::array<Delivery, kLanes> deliveries_{};  // when each lane last progressed or was idle
  std::size_t stalled_lane_ = kLanes;
  const bool probes_;
  bool may_batch_ = identity_.role == Role::member;  // nothing would notice a join's lost batches
  std::uint64_t sent_bytes_ = 0, received_bytes_ = 0;
  std::unique_ptr<EnetLink> enet_;
};

}  // namespace syncline
