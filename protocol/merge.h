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

// Decides between two versions of one path. The last writer of data wins (see newer()), in any
// order of delivery. The contexts only say whether the winner's writer had seen the loser's data.
// Merging a version with itself changes nothing.
Merged merge(const Record& live, const Record& incoming);

// The outcome of merge_attributes(): a revision of the winner.
struct MergedAttributes {
  Content content;
  Revision revision;
  bool joins_modes = false;  // both had changed the mode, so `mode_by` must be the new version
};

// Returns the winner with the loser's changes of attributes that the winner's writer had not seen,
// or nullopt if that changes nothing. Rights that the loser took from the mode always go, even from
// new bytes. Its other changes hold only for the entry that they were made to, and only where the
// winner has no change of its own.
std::optional<MergedAttributes> merge_attributes(const Record& winner, const Record& loser);

}  // namespace syncline
