#pragma once
#include <map>

#include "node/replica/api/history.h"

namespace syncline::core {

// Groups changes by their time into *bursts*, such as those of one `rm -r`. Its memory grows with
// the number of seconds in which something has changed. Times are milliseconds since 1970.
class Bursts {
 public:
  // A program that works through many files does not pause for this long.
  static constexpr std::uint64_t kPauseMs = 2'000;
  struct Burst {
    Period period{UINT64_MAX, 0};
    std::uint64_t files = 0;
  };

  void add(std::uint64_t at_ms, std::uint64_t files = 1);
  // Returns the bursts, the earliest first. `pause_ms` is at least a second.
  std::vector<Burst> split(std::uint64_t pause_ms = kPauseMs) const;
  // Takes the changes for those of one server since the start of its mass change, and returns when
  // that was over. `alarm` lasts from that start until the alarm was raised.
  std::uint64_t end_of_mass_change(const Period& alarm) const;

 private:
  std::map<std::uint64_t, Burst> seconds_;
};

// Picks the changes of a plan that its user is least likely to expect: those that undo something
// outside the largest burst, which is taken for the damage.
class Surprises {
 public:
  // `line` undoes what `writer` has done at `at_ms`.
  void add(const NodeId& writer, std::uint64_t at_ms, HistoryView::Line line);
  // For a file that was created after the damage had begun, and comes back.
  void add_latecomer(HistoryView::Line line);
  // Returns at most limits::history_listed lines, the files that come back first. Returns none for
  // a plan that is so short that it is shown whole.
  std::vector<HistoryView::Line> take();

 private:
  std::map<NodeId, Bursts> bursts_;
  // The first few lines of each second and writer.
  std::map<std::pair<std::uint64_t, NodeId>, std::vector<HistoryView::Line>> samples_;
  std::vector<HistoryView::Line> latecomers_;
  std::uint64_t changes_ = 0;
};

}  // namespace syncline::core
