#pragma once
#include "node/replica/ledger/folder_scope.h"
#include "node/replica/peers/peers.h"
#include "node/replica/peers/requests.h"

namespace syncline::core {

// A mass deletion waits unread behind a burst, and so is in nobody's history. A rewind would find
// nothing to undo, and the files would vanish after its end. This class publishes such deletions
// when the history is consulted, and tells when the peers have applied them. Not thread-safe.
class DeletionFlush {
 public:
  DeletionFlush(FolderScope& folder, const Peers& peers, Requests& requests)
      : folder_(folder), peers_(peers), requests_(requests) {}

  // Adds the deletions that wait in the subtree for which `query` asks, if it is for a first page.
  void begin(const HistoryQuery& query);
  void tick();
  // True if `asker` may read the history now. For this node itself, that needs all peers, because
  // only they have the deleted contents. A peer that does not answer counts as done after a
  // timeout.
  bool is_done_for(const NodeId& asker) const;

 private:
  bool is_unread(const std::string& path) const;
  void probe();

  FolderScope& folder_;
  const Peers& peers_;
  Requests& requests_;
  std::set<std::string> unread_;
  Probe latest_;  // asks for the last version that the reads have made
  std::map<NodeId, Request> probes_;
  std::uint64_t probed_ms_ = 0;
};

}  // namespace syncline::core
