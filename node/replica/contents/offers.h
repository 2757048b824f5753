#pragma once
#include <map>

#include "node/replica/api/invariants.h"
#include "protocol/messages.h"

namespace syncline::core {

// Remembers which pieces other receivers have offered in one folder (see Have), also for downloads
// that have not started yet. Offers are only hints, so all are dropped when there would be more
// than limits::offered_pieces. Not thread-safe.
class Offers {
 public:
  using Pieces = std::map<std::uint64_t, NodeId>;  // who has offered the piece at an offset

  // A later offer of a piece replaces an earlier one, whose sender may be too slow to deliver it.
  void add(const NodeId& partner, const Have& have);
  // The reference is valid until the next change.
  const Pieces& of(const Hash128& content) const;
  void erase(const Hash128& content, std::uint64_t offset);
  void erase(const Hash128& content);
  void erase_all_of(const NodeId& peer);

  void check_invariants(InvariantReport& report) const;

 private:
  std::map<Hash128, Pieces> pieces_;  // none is empty
  std::size_t count_ = 0;
};

}  // namespace syncline::core
