#pragma once
#include <map>
#include <set>
#include <string>

#include "node/replica/contents/share_plan.h"
#include "node/replica/contents/staging_locks.h"
#include "node/replica/contents/wants.h"
#include "node/replica/ledger/folder_scope.h"
#include "node/replica/peers/peers.h"

namespace syncline::core {

// True if the peer knew the version when it connected, and is up to date enough to serve users. It
// then almost certainly has the contents.
inline bool has_long_had(const Peer& peer, const Dot& version) {
  return peer.ready && peer.catch_up_goal.covers(version);
}

// Knows with whom this node shares the downloads of one folder, and what it has offered them. The
// *partners* in a download are the other nodes that probably receive the same version now.
//
// Only partners that make offers, and deliver them, get a Share. So one that is frozen, paused or
// full, that does not sync the folder, runs an older release or has a narrow uplink, is left out
// without anybody knowing why. The clock for this is the number of pieces that sources deliver.
class Partners {
 public:
  Partners(FolderScope& folder, const Peers& peers, const Wants& wants, const StagingLocks& locks)
      : folder_(folder), peers_(peers), wants_(wants), locks_(locks) {}

  // True if a download of the version from `source` is to be shared.
  bool can_share(const Dot& version, const NodeId& source) const;
  // Returns this node's share. It may change at any time, and if the nodes disagree about their
  // shares, the source only sends more. Costs O(peers).
  Share share_of(const Dot& version, const NodeId& source) const;

  // Call these for each piece from the source of a shared download, and for each Have. They return
  // true if the shares have changed.
  bool note_piece(const Dot& version, const NodeId& source);
  bool note_offer(const NodeId& peer);
  // Call this with the id of each request for an offered piece.
  void note_request(const NodeId& peer, std::uint64_t id);
  // True if the peer has delivered so late that its offers are not to be taken for now.
  bool is_slow(const NodeId& peer) const;
  void on_link_down(const NodeId& peer) { conduct_.erase(peer); }

  // Offers pieces that have been written to staging, for the version at `path`.
  void offer(const std::string& path, const Dot& version, const NodeId& source, const Have& have);
  // True if staging may answer the request: this node has offered the piece, and still means to put
  // the contents into the folder.
  bool has_offered(const Want::Item& want) const;
  void withdraw(const Hash128& content) { offered_.erase(content); }
  // Forgets what was offered of contents that have left staging.
  void prune();

 private:
  struct Offered {
    std::string path{};
    std::vector<bool> pieces{};  // by their number
  };

  // How a partner has behaved. All but `request` count pieces from sources.
  struct Conduct {
    std::uint64_t silence = 0;  // since its last offer
    std::uint64_t request = 0;  // the id of our latest request to it
    std::uint64_t waited = 0;   // while that request was open
    std::uint64_t penalty = 0;  // until it is no longer slow
  };

  bool is_receiver(const Peer& peer, const Dot& version, const NodeId& source) const;
  bool is_silent(const NodeId& peer) const;
  bool is_staging(const Hash128& content, const Offered& offered) const;

  FolderScope& folder_;
  const Peers& peers_;
  const Wants& wants_;
  const StagingLocks& locks_;
  std::map<NodeId, Conduct> conduct_;
  std::map<Hash128, Offered> offered_;
};

}  // namespace syncline::core
