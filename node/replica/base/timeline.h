#pragma once
#include <map>

#include "protocol/past_version.h"

namespace syncline::core {

// When one writer has destroyed how much. Finds where a burst of changes began.
class Timeline {
 public:
  // Changes within one multiple of `grain_ms` are not told apart.
  void add(std::uint64_t at_ms, std::uint64_t files, std::uint64_t bytes,
           std::uint64_t grain_ms = 1'000);
  void keep_only(const Period& period);
  // Takes the latest changes that have so many files or so many bytes, and the changes that lead
  // up to them without a pause. Returns from just before the first until the last.
  Period burst(std::uint64_t files, std::uint64_t bytes) const;

 private:
  struct Slot {
    Period period{UINT64_MAX, 0};
    std::uint64_t files = 0, bytes = 0;
  };
  std::map<std::uint64_t, Slot> slots_;  // by their start
};

}  // namespace syncline::core
