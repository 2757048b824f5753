#pragma once
#include <optional>

#include "protocol/record.h"

namespace syncline {

// The outcome of merge().
struct Merged {
  bool incoming_wins = false;  // the incoming record becomes the live one
  bool loser_unseen = false;   // the loser was concurrent and is worth a conflict entry
  friend bool operator==(const Merged&, const Merged&) = default;
};

// Decides between two versions of one path. The last writer wins by (HLC, dot), in any order of
// delivery. The contexts only say whether the winner's writer had seen the loser. Merging a version
// with itself changes nothing.
Merged merge(const Record& live, const Record& incoming);

}  // namespace syncline
