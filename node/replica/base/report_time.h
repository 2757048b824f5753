#pragma once
#include <algorithm>
#include <cstdint>

#include "protocol/hlc.h"

namespace syncline::core {

// When the watcher last reported a path. A change is dated by its report, because it may wait for
// minutes before it is read. The timestamps are readings of the node's LogicalClock, so they are
// not below any version that the node knew at the time. Zero stands for no such report.
struct ReportTime {
  Hlc of_data{};              // the last report of anything but a change of attributes
  Hlc of_any{};               // the last report of any kind
  std::uint64_t wall_ms = 0;  // the wall clock at the last report, in ms since 1970
  bool is_removal = false;    // the last report said that the path was gone

  // Keeps the later of each time. If both are of the same millisecond, `other` is the later one.
  void merge(const ReportTime& other) {
    if (other.of_any != Hlc{} && other.of_any >= of_any) is_removal = other.is_removal;
    of_data = std::max(of_data, other.of_data);
    of_any = std::max(of_any, other.of_any);
    wall_ms = std::max(wall_ms, other.wall_ms);
  }
};

}  // namespace syncline::core
