#pragma once
#include <map>
#include <set>
#include <vector>

#include "node/replica/contents/offers.h"

namespace syncline::core {

// A receiver's part of each shared download: it is number `index` of `receivers`, in the order of
// their IDs, and its own pieces are every `receivers`-th.
struct Share {
  std::size_t index = 0, receivers = 1;
};

// Why a download asks its source for a piece, from the best reason to the worst.
enum class PieceClaim : std::uint8_t {
  own,        // the piece is in this node's share
  unoffered,  // it is in another share, but nobody has offered it yet
  offered,
};

// The pieces that a download asks its source for at once. They have the same claim.
struct PieceChoice {
  PieceClaim claim = PieceClaim::own;
  std::vector<std::uint64_t> offsets{};
};

// Decides in which order a download asks its source for pieces while other nodes download the same
// contents. Each begins with its own share, so that the rest can come from its Partners. This is
// only an order: every missing piece gets its turn. Not thread-safe.
class SharePlan {
 public:
  SharePlan(const Hash128& content, const NodeId& self);

  // Returns the best pieces in [from, to) that are not `taken`, at most `count` of them. There must
  // be one. Costs O(n log n) in the pieces of that range.
  PieceChoice choose(std::uint64_t from, std::uint64_t to, std::size_t count, const Share& share,
                     const Offers::Pieces& offers) const;
  // Returns how many later downloads may pass this one while its best claim is `claim`. That is
  // less than kMaxPassing, and differs from node to node.
  std::uint64_t passing(PieceClaim claim) const;

  // The pieces beyond Fetch::asked that the source has been asked for, or that have arrived.
  std::set<std::uint64_t> taken;
  // The pieces that a partner has been asked for. The source is asked for them too, but last.
  std::map<std::uint64_t, NodeId> expected;
  // The pieces that the source has been asked for, that nobody had offered, and that are not
  // written yet.
  std::set<std::uint64_t> to_offer;
  bool has_yielded = false;  // its directory has given up a turn

 private:
  std::uint64_t first_owner_;  // the same on all nodes, so that small files spread over the shares
  std::uint64_t salt_;         // different on each node
};

}  // namespace syncline::core
