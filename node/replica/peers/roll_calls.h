#pragma once
#include "node/replica/ledger/ledger.h"
#include "node/replica/peers/peers.h"
#include "node/replica/peers/requests.h"

namespace syncline::core {

// Finds the deletions that this node has missed in disposable folders (folders for session files),
// which keep their tombstones for only an hour. On each new connection it makes a *roll call*: it
// lists its existing files to the peer, page by page, and deletes those that the peer once had and
// no longer knows.
//
// Example: C goes down while it has a session file that is entry 5 of A's log. A deletes the file,
// and erases the tombstone an hour later, so C will find no deletion in A's log. But A's version
// vector covers entry 5, and A's index does not have the path. Only a deletion explains that.
class RollCalls {
 public:
  RollCalls(Env& env, Ledger& ledger, const Peers& peers, Requests& requests)
      : env_(env), ledger_(ledger), peers_(peers), requests_(requests) {}

  void start(const Peer& peer);
  void on_link_down(const NodeId& peer) { calls_.erase(peer); }
  // True until this node has deleted the files that the peer has deleted and forgotten.
  bool is_running(const NodeId& peer) const { return calls_.contains(peer); }
  RollAnswer answer(const RollCall& call) const;
  // True if this node must not become ready for users yet, because its roll call with this peer is
  // unfinished. Returns false if the peer is not ready itself, or has stopped answering.
  bool awaits(const Peer& peer) const;

  void tick();
  std::uint64_t next_tick_ms() const;

 private:
  // The progress of the roll call with one peer.
  struct Call {
    std::vector<FolderId> folders;  // the folders that have not been listed completely
    std::string cursor{};           // the last path that was answered in `folders.back()`
    Request request{};
    std::uint64_t due_ms = 0, progress_ms = 0;
    std::vector<std::string> deleting{};  // paths of the last page that have yet to leave the disk
    bool is_folder_done = false;
  };
  void go_on(const NodeId& peer, Call& call);
  void ask_page(const NodeId& peer, Call& call);
  void delete_forgotten(const RollCall& asked, const RollAnswer& answer, Call& call);

  Env& env_;
  Ledger& ledger_;
  const Peers& peers_;
  Requests& requests_;
  std::map<NodeId, Call> calls_;
};

}  // namespace syncline::core
