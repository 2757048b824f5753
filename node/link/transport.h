#pragma once
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "node/loop/clock.h"
#include "protocol/error.h"
#include "protocol/ids.h"
#include "protocol/lane.h"

namespace syncline {

// The X25519 key pair of this node's links (never the Ed25519 identity itself).
struct LinkKeys {
  Key32 secret;
  Key32 public_key;
};

// A member this node may talk to.
struct LinkPeer {
  NodeId node;
  Key32 public_key;  // X25519, certified by the member list
  // "HOST:PORT" or "[V6]:PORT", tried in turn. If there are none, the peer must dial us.
  std::vector<std::string> addresses;
  // A former member gets disowned() instead of a link, whichever side has dialed.
  bool gone = false;
};

// What a caller needs to open a join link to any member of a cluster.
struct JoinTarget {
  Key32 join_key;  // the public key of Transport::Options::join_keys
  std::array<std::uint8_t, 8> token_id{};
  Key32 token_secret;  // the PSK of Noise IKpsk1
  std::vector<std::string> addresses;
};

struct LinkStats {
  std::uint64_t sent_bytes = 0, received_bytes = 0;  // UDP payloads, since the process started
  std::uint32_t rtt_us = 0;
  std::string address;         // where the peer's datagrams come from
  std::string second_address;  // where a clone with the peer's keys dials from, or empty
};

enum class DialFailure : std::uint8_t {
  unreached,  // the peer is down, or somewhere else
  refused,    // says a datagram that anybody could have sent
  rejected,   // the peer has proven that it objects to this node: it is a copy, or no member
};

// Names a link between a newcomer and its inviter. Valid until join_closed().
using JoinLinkId = std::uint64_t;

// Receives the transport's events. Called only inside Transport::service(), on its thread.
class TransportHandler {
 public:
  virtual ~TransportHandler() = default;
  virtual void link_up(const NodeId& peer) = 0;
  virtual void link_down(const NodeId& peer, const std::string& reason) = 0;
  // Reports that an authenticated peer no longer lists this node as a member.
  virtual void disowned(const NodeId& /*peer*/) {}
  // Reports that a member has proven that a second node with this node's keys is linked to it.
  virtual void refused_as_clone(const NodeId& /*peer*/) {}
  // While this returns true, the node has no link to any member, and answers no handshake. It only
  // tells the members that it is still running.
  virtual bool is_refused_clone() const { return false; }
  // Reports why dialing failed, in one line, once per reason. Dialing continues.
  virtual void dial_failed(const NodeId& /*peer*/, DialFailure, const std::string& /*reason*/) {}
  // Reports a refused handshake, such as one with a wrong token. At most one call a second.
  virtual void caller_refused(const std::string& /*address*/, const std::string& /*reason*/) {}
  virtual void received(const NodeId& peer, Lane lane, SharedBytes message) = 0;
  // Reports that a lane which refused a send() is at most half full again.
  virtual void writable(const NodeId& peer, Lane lane) = 0;
  // Returns the token's secret, or nullopt if the token is unknown.
  virtual std::optional<Key32> token_secret(const std::array<std::uint8_t, 8>& token_id) = 0;
  // Returns false for a known token that admits nobody. Its links take no place of the others.
  virtual bool is_token_open(const std::array<std::uint8_t, 8>& /*token_id*/) { return true; }
  virtual void join_opened(JoinLinkId link, const Key32& newcomer_public_key,
                           const std::array<std::uint8_t, 8>& token_id,
                           const std::string& address) = 0;
  virtual void join_received(JoinLinkId link, BytesView message) = 0;
  virtual void join_closed(JoinLinkId link, const std::string& reason) = 0;
};

// Encrypted, authenticated message links to the members, over one UDP port (protocol/LINKS.md).
// While a link is up, the messages of a lane arrive whole, once and in order. Messages in flight
// are lost when it goes down. Not thread-safe.
class Transport {
 public:
  struct Options {
    std::string listen;  // "HOST:PORT"; port 0 = any
    ClusterId cluster;   // both ends must agree on it
    Key32 cluster_psk;   // PSK of Noise IKpsk2 between members
    LinkKeys keys;
    std::optional<LinkKeys> join_keys{};  // answers join links; the same on all members
  };
  // Fails if the address is malformed or in use. `handler` must outlive the transport.
  static Result<std::unique_ptr<Transport>> create(const Options& options,
                                                   TransportHandler& handler);
  virtual ~Transport() = default;

  virtual std::string local_address() const = 0;  // the HOST:PORT actually bound
  // Replaces the peer list. Dials new peers with back-off, and closes the links of removed peers.
  virtual void set_peers(const std::vector<LinkPeer>& peers) = 0;
  // Queues a message of at most limits::message_bytes. Large parts are shared, not copied. Returns
  // false if there is no link or the lane is full. A full control lane also closes the link.
  virtual bool send(const NodeId& peer, Lane lane, const SharedParts& message) = 0;
  bool send(const NodeId& peer, Lane lane, Bytes message) {
    return send(peer, lane, SharedParts{std::move(message)});
  }
  // Limits the small and bulk lanes of all links together; 0 means no limit.
  virtual void set_upload_rate(std::uint64_t bytes_per_second) = 0;
  // Says whether a client is waiting for an answer from every member. While one is, a silent peer
  // loses its link within a second instead of 4 to 9 seconds. Takes effect at the next flush().
  virtual void set_urgent(bool urgent) = 0;
  // Sends no heartbeats until the next service(), so that peers stop waiting for this node.
  virtual void suspend_heartbeats() = 0;
  // Returns the bytes that send() has accepted and that have not been transmitted yet.
  virtual std::size_t queued_bytes(const NodeId& peer, Lane lane) const = 0;
  virtual LinkStats stats(const NodeId& peer) const = 0;

  // Dials the addresses until a member answers. The handler gets join_opened() or join_closed().
  virtual JoinLinkId join(const JoinTarget& target) = 0;
  virtual bool join_send(JoinLinkId link, BytesView message) = 0;
  virtual void join_close(JoinLinkId link) = 0;  // delivers the queued messages first

  virtual int fd() const = 0;  // call service() when it is readable
  // Receives, retransmits, dials, sends and calls the handler. Returns the time of its next timer.
  virtual Clock::time_point service(Clock::time_point now) = 0;
  // Sends queued messages, and arms fd() for the next timer. Call after a burst of send().
  virtual void flush() = 0;
};

}  // namespace syncline
