#pragma once
#include <map>
#include <optional>

#include "node/replica/peers/gossip.h"
#include "node/replica/queries/recent_clients.h"
#include "node/replica/tree/tree.h"

namespace syncline::core {

// An upload is taken to be written and published this long after its barrier. If its server is lost
// sooner, the chunk may be lost with it.
inline constexpr std::chrono::seconds kUploadUnverifiedFor{30};

// Knows which other servers take visitors, and what became of the uploads on those that went.
// Answers their Withdrawals; OwnVisitors is the other side.
class OtherVisitors {
 public:
  using Upload = PositionReply::Upload;

  OtherVisitors(Env& env, const MemberIds& members, const Gossip& gossip, Trees& trees)
      : env_(env), members_(members), gossip_(gossip), trees_(trees) {}

  // True if a visitor may have left files on that linked peer which this disk lacks.
  bool may_have_visitors(const Peer& peer) const;
  // Links are numbered as they begin. A peer has reported no visits from before its link.
  std::uint64_t last_link() const { return last_link_; }
  std::uint64_t link_of(const Peer& peer) const { return servers_.at(peer.node).link; }
  // True if a web server has no link, and has not handed its visitors over.
  bool is_any_missing() const;

  // False if the upload's server has handed it over. Nobody waits for it then.
  bool matters(const Upload& upload) const;
  // True if the upload's server was lost or has halted before it could publish the upload. Only
  // that server's own reply can verify the upload.
  bool is_unverified(const Upload& upload) const;
  // Like is_unverified(), as of the end of the server's last link. For a server that has lost
  // power.
  bool was_unverified(const Upload& upload) const;

  // Call when this node begins to take visitors. The peers have not been reporting visits to it.
  void on_own_first_visitor();
  void on_greeted(const Peer& peer);
  // Call after the peer's Announce was taken. `before` is its role until then.
  void on_announce(const Peer& peer, const NodeRole& before);
  void on_reply(const Peer& peer) { servers_.at(peer.node).knows_of_our_visitors = true; }
  // Call when the peer asks whether this node has all of its files.
  void on_settle(const Peer& peer);
  void on(const Peer& peer, const Withdrawal& withdrawal);
  // Call before the peer is removed.
  void on_link_down(const NodeId& node);
  void tick();

 private:
  struct Server {
    std::uint64_t link = 0;
    bool has_visitors = false;  // it has said so, and its Withdrawal is not answered yet
    bool knows_of_our_visitors = true;
    std::optional<VersionVector> drained_at{};  // its vector when it last asked, being unready
    std::uint64_t vouched_ms = 0;      // until then it could publish what was written there
    std::uint64_t lost_ms = 0;         // `vouched_ms` at the end of its last link
    std::uint64_t withdrawn_ms = 0;    // when it last said that it takes no visitors
    std::uint64_t handed_over_ms = 0;  // this disk has the files of its visitors until then
  };
  struct OpenWithdrawal {
    Withdrawal message;
    std::optional<ChangeTicket> upto{};  // set once the log is here
  };

  bool is_handed_over(const Upload& upload) const;
  bool is_too_late(const Upload& upload, std::uint64_t vouched_ms) const;
  bool has_files_of(const Peer& peer, OpenWithdrawal& open);

  Env& env_;
  const MemberIds& members_;
  const Gossip& gossip_;
  Trees& trees_;
  std::map<NodeId, Server>
      servers_;  // members that have greeted, and former ones for kVisitLifetime
  std::map<NodeId, OpenWithdrawal> withdrawals_;
  std::uint64_t last_link_ = 0;
};

}  // namespace syncline::core
