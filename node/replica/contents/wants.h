#pragma once
#include <map>
#include <vector>

#include "node/replica/peers/peers.h"

namespace syncline::core {

// Bytes that a peer may owe us: three round trips at 1 Gbit/s and 40 ms. Asking takes one round
// trip, and a lost datagram another.
inline constexpr std::size_t kCreditBytes = 16 << 20;

// The pieces of contents that this node has requested, in all folders. Bounds what each peer owes
// us, and with that the peer's queues (credit-based flow control).
class Wants {
 public:
  struct Outstanding {
    FolderId folder = 0;
    Hash128 hash;  // zero once cancelled
    std::uint64_t offset = 0;
    std::uint32_t length = 0;
    std::uint64_t expires_ms = kNever;
  };

  explicit Wants(Env& env) : env_(env) {}

  // True if the peer may be asked for `bytes` more. `urgent`: a reader waits for them.
  bool has_credit(const NodeId& peer, std::uint64_t bytes = 1, bool urgent = false) const;
  // Queues a request until flush(), and gives it an id.
  void add(const NodeId& peer, Want::Item item);
  // Takes an answered request off the account. Returns nullopt for an unknown id.
  std::optional<Outstanding> take(const NodeId& peer, std::uint64_t id);
  // Cancels the requests for a content. Those that have left use credit until they are answered.
  void cancel(const NodeId& peer, FolderId folder, const Hash128& hash);
  // Forgets cancelled requests whose answers seem lost. Returns whether there were any.
  bool expire();
  void on_link_down(const NodeId& peer) { accounts_.erase(peer); }
  void flush();

  // When the last piece arrived on the peer's small or bulk lane.
  std::uint64_t progress_ms(const NodeId& peer, bool bulk) const;
  void note_progress(const NodeId& peer, bool bulk) {
    accounts_[peer].progress_ms[bulk] = env_.now.mono_ms;
  }

 private:
  struct Account {
    std::map<std::uint64_t, Outstanding> wants;  // by id
    std::uint64_t owed_bytes = 0;
    std::uint64_t progress_ms[2] = {};
    std::vector<Want::Item> unsent;
  };

  Env& env_;
  std::map<NodeId, Account> accounts_;
  std::uint64_t last_id_ = 0, flushed_id_ = 0, next_expiry_ms_ = kNever;
};

}  // namespace syncline::core
