#pragma once
#include "node/replica/api/history.h"
#include "node/replica/history/purges.h"

namespace syncline::core {

// Finds the files whose version of some moment no member knows. That happens if the members that
// were running then have gone.
//
// A version names the bytes that it has replaced. So the first version after that moment must name
// those of a version that was live then. If it names others, there was a version in between, and
// nobody knows when that was written.
class GapFinder {
 public:
  // Adds what it finds to the unverified paths of `view`.
  GapFinder(std::uint64_t at_ms, const Purges& purges, HistoryView& view)
      : at_ms_(at_ms), purges_(purges), view_(view) {}

  // Takes all versions that were live at the moment or later, in the order of a Survey.
  void take(const PastVersion& version);
  // Call after the last version.
  void finish();

 private:
  const std::uint64_t at_ms_;
  const Purges& purges_;
  HistoryView& view_;
  // Of the path that is being read: the oldest version after the moment, unless it is explained.
  std::optional<Record> unexplained_;
};

}  // namespace syncline::core
