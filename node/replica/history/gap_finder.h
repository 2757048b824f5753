#pragma once
#include "node/replica/api/history.h"
#include "node/replica/retention/purges.h"

namespace syncline::core {

// Finds the files whose version at the time `at_ms` is in no member's history, so that `syncline
// rewind`, which restores the state of that time, may get them wrong. This happens if the members
// that were running then have left.
//
// Each version contains the hash of the contents that it replaced. So the first known version after
// `at_ms` must name the contents of a version that was current at `at_ms`. If it names others, a
// version in between is missing, and that may have been the current one.
class GapFinder {
 public:
  // Adds the files that it finds to `view`, as paths whose restored state may be wrong.
  GapFinder(std::uint64_t at_ms, const Purges& purges, HistoryView& view)
      : at_ms_(at_ms), purges_(purges), view_(view) {}

  // Call this for each version that was current at `at_ms` or later, path by path, and the newest
  // first. A path is reported only if `is_undone` is true for one of its versions after `at_ms`.
  void take(const PastVersion& version, bool is_undone);
  // Call after the last version.
  void finish();

 private:
  const std::uint64_t at_ms_;
  const Purges& purges_;
  HistoryView& view_;
  // The current path's oldest version after `at_ms_`, as long as its predecessor has not been
  // found.
  std::optional<Record> unexplained_;
  std::string undone_path_;  // the last path with a change that is undone
};

}  // namespace syncline::core
