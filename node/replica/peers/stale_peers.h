#pragma once
#include <map>

#include "node/replica/ledger/ledger.h"
#include "node/replica/peers/peers.h"

namespace syncline::core {

// Repeats deletions for members that were restored from a backup older than the GC watermark.
//
// Such a member holds files whose tombstones are collected, and no log would tell it. So this node
// reads the member's old logs, and deletes again what is gone here. The work survives a restart.
class StalePeers {
 public:
  StalePeers(Env& env, Ledger& ledger, const Peers& peers);

  // Call when a peer has greeted, after taking over its GC watermark.
  void on_greeted(const Peer& peer);
  bool empty() const { return audits_.empty(); }
  // Call with verified Entries before they are merged, but only while this node lacks nothing that
  // any member holds. Otherwise an unknown path is not necessarily a collected one.
  void on_entries(const Peer& peer, const Entries& entries);
  void tick();

 private:
  struct Audit {
    std::vector<Dot> unread;     // the peer's logs to read, each up to this position
    std::uint64_t read_seq = 0;  // in the last of these logs
    std::uint64_t due_ms = 0;    // of the next request
  };
  void save();

  Env& env_;
  Ledger& ledger_;
  const Peers& peers_;
  std::map<NodeId, Audit> audits_;
};

}  // namespace syncline::core
