#pragma once
#include <map>
#include <string>

#include "node/replica/contents/partner_pace.h"
#include "node/replica/contents/share_plan.h"
#include "node/replica/contents/staging_locks.h"
#include "node/replica/contents/uplink_trial.h"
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
class Partners {
 public:
  Partners(FolderScope& folder, const Peers& peers, const Wants& wants, const StagingLocks& locks)
      : folder_(folder), peers_(peers), locks_(locks), pace_(wants) {}

  // True if a download of the version from `source` is to be shared.
  bool can_share(const Dot& version, const NodeId& source) const;
  // Returns this node's share. It may change at any time, and if the nodes disagree about their
  // shares, the source only sends more. Costs O(peers).
  Share share_of(const Dot& version, const NodeId& source) const;

  // Call this for each piece from the source of a shared download. Returns true if the shares have
  // changed.
  bool note_source_piece(const Dot& version, const NodeId& source);
  PartnerPace& pace() { return pace_; }

  // Offers pieces that have been written to staging, for the version at `path`.
  void offer(const std::string& path, const Dot& version, const NodeId& source, const Have& have);
  // Call this for each request of a peer.
  void note_want(const NodeId& peer, const Want::Item& want);
  // True if staging may answer the request: this node has offered the piece, and still means to put
  // the contents into the folder.
  bool has_offered(const Want::Item& want) const;
  void withdraw(const Hash128& content) { offered_.erase(content); }
  // Forgets what was offered of contents that have left staging.
  void prune();

 private:
  struct Offered {
    std::string path{};
    Dot version{};
    NodeId source{};
    std::vector<bool> pieces{};  // by their number
  };

  bool is_receiver(const Peer& peer, const Dot& version, const NodeId& source) const;
  std::vector<NodeId> receivers_of(const Offered& offered) const;
  void repeat_offers(const NodeId& except);
  bool is_staging(const Hash128& content, const Offered& offered) const;

  FolderScope& folder_;
  const Peers& peers_;
  const StagingLocks& locks_;
  PartnerPace pace_;
  UplinkTrial trial_;
  std::map<Hash128, Offered> offered_;
};

}  // namespace syncline::core
