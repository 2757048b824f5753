#pragma once
#include <cstdint>
#include <map>
#include <string>

#include "node/loop/scheduler.h"
#include "storage/watch/scanner.h"

// What a ChangeDetector remembers about its scans, grouped by how long it lasts. What applies to a
// single scan is in its ScanQueue::Request.
namespace syncline {

// A *round* lasts from the request for a scan until no scan is left and all their reads have ended.
// It is reset as a whole then, and when the folder goes out of service.
struct ScanRound {
  bool is_running = false;
  bool accepts_deletions = false;  // see ChangeDetector::resume(); set before the round begins
  Clock::time_point progress{};    // see ChangeDetector::scan_idle_time()
};

// What the coming rounds have to settle. It outlasts a round that is cut short.
struct ScanAgenda {
  bool is_awaited = true;         // the replica waits for a ScanFinished
  bool has_missed_files = false;  // since it was opened, a scan has found too many files missing
  bool has_missed_reads = false;  // a read was refused while the folder was out of service
  std::uint64_t ticket = 0;       // the highest ScanSubtree::ticket so far
  std::map<std::string, ScanProblem> unscanned;  // see ChangeDetector::unscanned()
};

}  // namespace syncline
