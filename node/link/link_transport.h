#pragma once
#include <sodium.h>

#include <algorithm>
#include <deque>
#include <map>
#include <string>
#include <unordered_map>
#include <vector>

#include "node/link/clone_detector.h"
#include "node/link/connection_table.h"
#include "node/link/dialer.h"
#include "node/link/stall_guard.h"
#include "node/link/transport.h"
#include "protocol/crypto/handshake_gate.h"

namespace syncline {

// Returns a fresh key pair for one handshake.
inline noise::DhKeys new_ephemeral() {
  Key32 secret;
  randombytes_buf(secret.bytes.data(), secret.bytes.size());
  return noise::dh_keys(secret);
}

// Implements Transport on one UDP socket. Runs the handshakes, keeps one LinkConnection per peer,
// and ends those that time out.
class LinkTransport final : public Transport, private LinkOwner {
 public:
  // Extra options for tests.
  struct Tuning {
    SecureChannel::Limits keys;
    DatagramSocket::Options socket;
    std::uint8_t ciphers = 0;        // a bit set; 0 means all that this CPU supports
    std::size_t datagram_bytes = 0;  // as in LinkConnection::Tuning
    bool probes = true;
    Resolver::LookUp look_up = resolve;
  };
  static Result<std::unique_ptr<Transport>> create(const Options& options, const Tuning& tuning,
                                                   TransportHandler& handler);
  ~LinkTransport() override;

  std::string local_address() const override { return to_string(socket_->local()); }
  void set_peers(const std::vector<LinkPeer>& peers) override;
  bool send(const NodeId& peer, Lane lane, const SharedParts& message) override;
  void set_upload_rate(std::uint64_t bytes_per_second) override;
  std::size_t queued_bytes(const NodeId& peer, Lane lane) const override;
  LinkStats stats(const NodeId& peer) const override;
  JoinLinkId join(const JoinTarget& target) override;
  bool join_send(JoinLinkId link, BytesView message) override;
  void join_close(JoinLinkId link) override;
  int fd() const override { return socket_->fd(); }
  Clock::time_point service(Clock::time_point now) override;
  void flush() override;
  void suspend_heartbeats() override;
  void set_urgent(bool urgent) override { urgent_ = urgent; }

 private:
  using Id = std::uint64_t;  // names a connection; also used as JoinLinkId

  struct Peer {
    LinkPeer config;
    Dialer dialer;
    Id link = 0;  // the current connection, or 0
    // Handshakes that we answered and the peer has not used yet; at most limits::pending_inits.
    std::deque<Id> unconfirmed{};
    std::uint64_t last_timestamp = 0;  // the newest timestamp in its inits
    unsigned ignored_inits = 0;        // inits ignored in favour of our own dial
    std::string reported;              // the last reason given to dial_failed()
    LinkStats past;                    // totals of closed links
    CloneDetector clones{};
    bool reported_proof = false;  // `reported` came with DialFailure::rejected
  };
  struct Joining {  // a newcomer's dial in progress
    JoinTarget target;
    Dialer dialer;
    Clock::time_point deadline;
    std::string problem;
  };
  struct Responder {  // one static key under which this node answers inits
    explicit Responder(const LinkKeys& link_keys);
    noise::DhKeys keys;
    Mac1Check mac1_ok;
    CookieJar cookies;
  };
  struct Dial {
    enum class For : std::uint8_t { link, renewal, join } what;
    NodeId node;  // unset for a join
    Id id = 0;    // the connection to rekey, or the join
    Clock::time_point sent;
    HandshakeInitiator handshake;
  };

  LinkTransport(const Options& options, const Tuning& tuning,
                std::unique_ptr<DatagramSocket> socket, TransportHandler& handler);

  // LinkOwner
  DatagramSocket& socket() override { return *socket_; }
  RateLimiter& upload_rate() override { return rate_; }
  const DatagramSocket::Received* next_for(const LinkConnection& connection) override;
  void link_connected(LinkConnection& connection) override;
  void link_message(LinkConnection& connection, Lane lane, SharedBytes message) override;
  void link_writable(LinkConnection& connection, Lane lane) override;

  // transport_service.cpp: receiving, timers, and the lifetime of connections
  void set_time(Clock::time_point now);
  void receive();
  void serve(Id id);
  void run_timers();
  bool send_heartbeats();
  void check_timeouts(LinkConnection& link);
  void pump_all(bool tell);
  void sweep();
  void report_end(LinkConnection& link);
  Clock::time_point next_time(bool flushed);
  bool needs_dial(const Peer& peer);  // no link and no answered handshake
  void end_unconfirmed(Peer& peer, const std::string& reason);
  LinkConnection* link_to(const NodeId& node) const;
  LinkConnection* add_link(const LinkConnection::Identity& identity, const HandshakeDone& done);
  void on_confirmed(LinkConnection& link);

  // transport_initiator.cpp: handshakes that this node starts
  void dial_all();
  void redial_others(const NodeId& but);
  void dial_peer(const NodeId& node, Peer& peer);
  void dial_inviter(Id id, Joining& joining);
  void renew_keys();
  Status send_init(Dial::For what, const NodeId& node, Id id, HandshakeInitiator::Options options,
                   const Endpoint& to, Dialer& dialer);
  void take_answer(const DatagramSocket::Received& datagram);
  void dial_done(const Dial& call, const HandshakeDone& done, const Endpoint& from);
  void dial_refused(const Dial& call, const HandshakeInitiator::Refused& refused);
  void withdraw_as_clone(const NodeId& refuser);
  void keep_cookie(const Dial& call, const Mac& cookie);
  void cancel_dials(Dialer& dialer);
  void report_dial(NodeId node, DialFailure how, const std::string& reason);
  void close_join(Id id, const std::string& reason);
  std::uint32_t new_index();

  // transport_responder.cpp: handshakes that other nodes start
  void answer(const DatagramSocket::Received& datagram);
  void answer_member(HandshakeResponder& responder, const DatagramSocket::Received& datagram);
  void answer_newcomer(HandshakeResponder& responder, const DatagramSocket::Received& datagram);
  bool tries_better_address(const Peer& peer, const Endpoint& from);
  bool our_dial_wins(const Peer& peer) const;
  void settle_contest(const LinkConnection& link);
  void refuse_clone(CloneDetector& clones, const UdpRoute& caller, BytesView refusal);
  void refuse(const DatagramSocket::Received& datagram, HandshakeRefusal why);
  void log_refusal(const Endpoint& caller, HandshakeRefusal why);
  void reply(const UdpRoute& route, BytesView datagram);

  Options options_;
  const Tuning tuning_;
  const std::uint8_t ciphers_;
  noise::DhKeys own_;
  TransportHandler& handler_;
  std::unique_ptr<DatagramSocket> socket_;
  Resolver resolver_;
  Responder for_members_;
  std::optional<Responder> for_joins_;
  HandshakeGate gate_;
  TokenBucket refusals_told_{1, 1};
  RateLimiter rate_;

  std::unordered_map<NodeId, Peer> peers_;
  std::unordered_map<Key32, NodeId> node_of_key_;
  std::map<Id, Joining> joining_;
  std::vector<std::pair<Id, std::string>> joins_failed_;  // reported by the next service()
  ConnectionTable connections_;
  std::unordered_map<std::uint32_t, Dial> dials_;  // by the receiver index of the response
  Id next_id_ = 1;
  std::uint64_t last_timestamp_ = 0;
  std::size_t budget_ = 0;  // datagrams that this service() may still read
  // Returns the time, but no earlier than the `now` of the last service().
  Clock::time_point moment() const { return std::max(now_, Clock::now()); }
  Clock::time_point now_{};
  Clock::time_point service_due_{};  // when service() is next due; a much later call means a stall
  bool urgent_ = false;
  // Guards the socket and the connections against guard_. Recursive, because handlers call back.
  mutable std::recursive_mutex mutex_;
  std::optional<StallGuard> guard_{std::in_place, mutex_, [this] { return send_heartbeats(); }};
};

}  // namespace syncline
