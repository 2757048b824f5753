#pragma once
#include <map>

#include "node/replica/contents/credit_window.h"
#include "node/replica/contents/wants.h"

namespace syncline::core {

// Decides which Partners of one folder's downloads are worth asking, and how many at a time, by
// comparing them with the sources. So a partner that is frozen, paused or full, that runs an older
// release or has a narrow uplink, is left out without anybody knowing why. Times are monotonic.
// Not thread-safe. The functions that return a bool say whether the shares have changed.
class PartnerPace {
 public:
  explicit PartnerPace(const Wants& wants);

  // Call this with each partner of a shared download, whenever its source has delivered a piece.
  bool note_source_piece(const NodeId& partner, std::uint64_t now_ms);
  bool note_offer(const NodeId& partner, std::size_t pieces);
  // A partner owes at most one piece. `id` is that of the request in Wants.
  void note_request(const NodeId& partner, std::uint64_t id, std::uint64_t now_ms);
  void note_delivery(const Peer& partner, std::uint64_t bytes, std::uint64_t now_ms);
  void forget(const NodeId& partner) { conduct_.erase(partner); }

  // True if the partner's offers are to be ignored for now.
  bool is_left_out(const NodeId& partner) const;
  // True if the partner can be expected to pass its part of a download on.
  bool has_share(const NodeId& partner) const;
  // True if all partners together may owe one more piece. Costs O(partners).
  bool has_credit() const;

 private:
  // How a partner has behaved. The counts are in pieces from sources.
  struct Conduct {
    std::uint64_t silence = 0;  // since its last offer
    double lead = 0;            // by which its offers have lately run ahead of this node
    std::uint64_t penalty = 0;  // until it is no longer left out
    std::uint64_t waited = 0;   // while `request` was open
    std::uint64_t request = 0;  // the id of the latest request to it
    CreditWindow::Mark requested{};
  };

  bool is_source(const NodeId& partner) const;

  const Wants& wants_;
  std::map<NodeId, Conduct> conduct_;
  CreditWindow credit_;
  std::uint64_t credit_bytes_;  // as of the latest delivery
};

}  // namespace syncline::core
