#pragma once
#include <cstdint>
#include <vector>

#include "protocol/ids.h"

namespace syncline::core {

// Finds out whether this node's uplink can pass pieces on, at the cost of one piece. On a narrow
// uplink, each piece holds up the acknowledgements of the node's own downloads. So offers go to
// only one partner, until that partner soon asks for a second piece, which it does not do if it has
// found this node slow (see PartnerPace). Times are monotonic. Not thread-safe.
class UplinkTrial {
 public:
  bool is_passed() const { return is_passed_; }
  // Returns who gets the next offer. `partners` must not be empty.
  NodeId choose(const std::vector<NodeId>& partners);
  // Call this for each request for an offered piece.
  void note_request(const NodeId& partner, std::uint64_t now_ms);

 private:
  NodeId judge_{};  // who has asked last, or zero
  std::uint64_t asked_ms_ = 0, turn_ = 0;
  bool is_passed_ = false;
};

}  // namespace syncline::core
