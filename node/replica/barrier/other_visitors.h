#pragma once
#include <map>
#include <optional>

#include "node/replica/barrier/recent_clients.h"
#include "node/replica/peers/gossip.h"
#include "node/replica/tree/tree.h"

namespace syncline::core {

// A node sees when an upload request begins, but not when it ends. It assumes that the uploaded
// data has been written and *published* (recorded as a version for the peers) after this time. If
// the server fails sooner, the data may be lost with it, and the upload is called *unverified*.
inline constexpr std::chrono::seconds kUploadUnverifiedFor{30};

// Tracks which other servers take visitors (users of the site), and whether the uploads on a server
// that has gone are safe. Barriers use this to decide whom to ask, and whom to refuse. A *barrier*
// delays a web request until the files that its client wrote on other servers have arrived.
//
// A server that *drains* (is taken out of service) or stops *hands over* its visitors: it sends a
// Withdrawal, which this class answers once the visitors' files are on this disk. OwnVisitors is
// the sending side.
class OtherVisitors {
 public:
  using Upload = PositionReply::Upload;

  OtherVisitors(Env& env, const MemberIds& members, const Gossip& gossip, Trees& trees)
      : env_(env), members_(members), gossip_(gossip), trees_(trees) {}

  // True if a visitor may have written files on that connected peer which are not on this disk yet.
  bool may_have_visitors(const Peer& peer) const;
  // Connections get ascending numbers. By comparing them, a barrier can tell that a peer has
  // connected since a client's last request, and so may have served the client without reporting
  // it.
  std::uint64_t last_link() const { return last_link_; }
  std::uint64_t link_of(const Peer& peer) const { return servers_.at(peer.node).link; }
  // True if a member other than an archive (which serves no users) is disconnected, and has not
  // handed its visitors over.
  bool is_any_missing() const;

  // False if barriers can ignore the upload, because its server has handed it over.
  bool matters(const Upload& upload) const;
  // True if the upload's server was lost or has stopped syncing before it could publish the upload.
  // Only that server's own reply can verify the upload.
  bool is_unverified(const Upload& upload) const;
  // Like is_unverified(), but judged at the time when the server's previous connection ended. Use
  // this for a server that is back after a power loss, because its reply cannot verify older
  // uploads.
  bool was_unverified(const Upload& upload) const;

  // Call this when this node gets its first visitor, because until then the peers have not reported
  // their clients' requests to it.
  void on_own_first_visitor();
  void on_greeted(const Peer& peer);
  // Call this after `peer` has been updated from an Announce, the message in which a peer reports
  // its state. `before` is its previous Peer::role.
  void on_announce(const Peer& peer, const NodeRole& before);
  void on_reply(const Peer& peer) { servers_.at(peer.node).knows_of_our_visitors = true; }
  // Call this when a draining peer asks whether this node has all of its files.
  void on_settle(const Peer& peer);
  void on(const Peer& peer, const Withdrawal& withdrawal);
  // Call this before the peer is removed from Peers.
  void on_link_down(const NodeId& node);
  void tick();

 private:
  // What this node knows about one other server. Times are monotonic, and 0 means never.
  struct Server {
    std::uint64_t link = 0;
    // True from its announcement that it takes visitors until this node answers its Withdrawal.
    bool has_visitors = false;
    // False from this node's first visitor until the server's next reply to a barrier.
    bool knows_of_our_visitors = true;
    // Its version vector at the last on_settle(), if it was already out of service then.
    std::optional<VersionVector> drained_at{};
    // The time until which the server is known to have replicated what was written on it.
    std::uint64_t replicated_until_ms = 0;
    std::uint64_t lost_ms = 0;  // the value of `replicated_until_ms` when its last connection ended
    std::uint64_t withdrawn_ms = 0;    // when it last said that it takes no visitors
    std::uint64_t handed_over_ms = 0;  // this disk has what its visitors wrote before this time
  };
  // A Withdrawal that this node has not answered yet.
  struct OpenWithdrawal {
    Withdrawal message;
    // The last change that must reach the disk. It is set once the peer's log has arrived.
    std::optional<ChangeTicket> upto{};
  };

  bool is_handed_over(const Upload& upload) const;
  bool is_too_late(const Upload& upload, std::uint64_t replicated_until_ms) const;
  bool has_files_of(const Peer& peer, OpenWithdrawal& open);

  Env& env_;
  const MemberIds& members_;
  const Gossip& gossip_;
  Trees& trees_;
  // Has an entry for every member that has connected. Former members stay for at least
  // kVisitLifetime.
  std::map<NodeId, Server> servers_;
  std::map<NodeId, OpenWithdrawal> withdrawals_;
  std::uint64_t last_link_ = 0;
};

}  // namespace syncline::core
