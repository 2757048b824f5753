#pragma once
#include <map>
#include <vector>

#include "node/replica/contents/credit_window.h"
#include "node/replica/peers/peers.h"

namespace syncline::core {

// Tracks the pieces of file contents that this node has requested with Want messages, in all
// folders. The bytes that are requested from a peer and have not arrived yet must stay within that
// peer's *credit*. This keeps the peer's send queues short (credit-based flow control).
class Wants {
 public:
  struct Outstanding {
    FolderId folder = 0;
    Hash128 hash;  // zero once cancelled
    std::uint64_t offset = 0;
    std::uint32_t length = 0;
    bool urgent = false;
    CreditWindow::Mark requested{};
    std::uint64_t expires_ms = kNever;
  };

  explicit Wants(Env& env) : env_(env) {}

  // Returns how many bytes may be outstanding at the peer, apart from urgent requests.
  std::uint64_t credit_bytes(const Peer& peer) const;
  // True if the peer may be asked for `bytes` more. Urgent requests, for files that a user is
  // waiting for, have a credit of their own.
  bool has_credit(const Peer& peer, std::uint64_t bytes, bool urgent) const;
  // Queues a request until flush(). Returns the request's id; ids ascend.
  std::uint64_t add(const NodeId& peer, Want::Item item);
  // Removes an answered request, which frees its credit. Returns nullopt for an unknown ID.
  std::optional<Outstanding> take(const NodeId& peer, std::uint64_t id);
  // True until the request has been answered or has expired, even if it was cancelled.
  bool is_open(const NodeId& peer, std::uint64_t id) const;
  // Adapts the peer's credit to the time that it took to answer a request with `bytes`.
  void note_delivery(const Peer& peer, const Outstanding& want, std::size_t bytes);
  // Cancels the requests for these contents. Those that have been sent keep using credit until they
  // are answered or expire.
  void cancel(const NodeId& peer, FolderId folder, const Hash128& hash);
  // Forgets cancelled requests whose answers seem lost.
  void expire();
  void on_link_down(const NodeId& peer) { accounts_.erase(peer); }
  void flush();

  // How well a peer has answered requests on its current connection.
  struct Service {
    std::uint64_t outstanding_bytes =
        0;                        // requested and not answered yet, not counting urgent requests
    std::uint64_t piece_ms = 0;   // when its last piece arrived
    std::uint64_t served_id = 0;  // the highest ID of a non-urgent request that got a piece
    bool silent = false;          // a request has timed out, and no piece has come since
  };
  Service service(const NodeId& peer) const;
  void note_piece(const NodeId& peer, std::uint64_t id, bool urgent);
  // Says that pieces up to this request have come from elsewhere. On a slow line their answers take
  // seconds, in which the peer must not seem silent. So call note_answer() for every Piece.
  void note_redundant(const NodeId& peer, std::uint64_t id);
  void note_answer(const NodeId& peer, std::uint64_t id);
  void note_timeout(const NodeId& peer) { accounts_[peer].silent = true; }

  // Counts the folder's requests that are neither answered nor cancelled. Costs O(requests).
  std::size_t count_open(FolderId folder) const;
  void check_invariants(InvariantReport& report) const;

 private:
  // The open requests to one peer. `outstanding_bytes` plus `urgent_bytes` is the total length of
  // `wants`.
  struct Account : Service {
    std::map<std::uint64_t, Outstanding> wants;  // by id
    std::uint64_t urgent_bytes = 0;
    std::uint64_t redundant_id = 0;  // see note_redundant()
    CreditWindow credit;
    std::vector<Want::Item> unsent;
  };

  Env& env_;
  std::map<NodeId, Account> accounts_;
  std::uint64_t last_id_ = 0, flushed_id_ = 0, next_expiry_ms_ = kNever;
};

}  // namespace syncline::core
