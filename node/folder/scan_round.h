#pragma once
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "node/folder/scan_meter.h"
#include "node/loop/scheduler.h"
#include "storage/watch/scanner.h"

// What a ChangeDetector remembers about its scans, grouped by how long it lasts. What applies to a
// single scan is in its ScanQueue::Request.
namespace syncline {

// A *round* lasts from the request for a scan until no scan is left and all their reads have ended.
// It is reset as a whole then, and when the folder goes out of service.
struct ScanRound {
  bool is_running = false;
  bool accepts_deletions = false;      // see ChangeDetector::resume(); set before the round begins
  Clock::time_point progress{};        // see ChangeDetector::scan_idle_time()
  std::shared_ptr<ScanMeter> meter{};  // set while the round is running

  // Does nothing if the round is running already.
  void begin(Clock::time_point now) {
    if (is_running) return;
    is_running = true;
    progress = now;
    meter = std::make_shared<ScanMeter>(now);
  }
};

// What the coming rounds have to settle. It outlasts a round that is cut short.
struct ScanAgenda {
  static constexpr std::size_t kMaxUnscanned = 1024;  // one entry for "" stands for all others

  bool is_awaited = true;         // the replica waits for a ScanFinished
  bool has_missed_files = false;  // since it was opened, a scan has found too many files missing
  bool has_missed_reads = false;  // a read was refused while the folder was out of service
  std::uint64_t ticket = 0;       // the highest ScanSubtree::ticket so far
  std::map<std::string, ScanProblem> unscanned;  // see ChangeDetector::unscanned()
  // Known directories that were private to root when the folder was opened. Nobody has counted the
  // files that went missing there while the node was not watching.
  std::set<std::string> uncounted;
  bool counts_missing_files = false;  // one of them has been opened during this round

  void note_unscanned(ScanProblem problem) {
    if (unscanned.size() >= kMaxUnscanned) {
      problem.path.clear();
      problem.reason = "further directories cannot be scanned either: " + problem.reason;
      problem.unreadable = false;  // so that `status` shows it
    }
    unscanned[problem.path] = problem;
  }
  // Returns the paths to scan again. A disk that goes on failing is spared the full scan.
  std::map<std::string, ScanProblem> take_due_unscanned() {
    auto due = std::exchange(unscanned, {});
    if (due.size() >= kMaxUnscanned) unscanned.insert(due.extract(""));
    return due;
  }
};

}  // namespace syncline
