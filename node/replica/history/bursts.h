#pragma once
#include <map>
#include <span>

#include "node/replica/api/history.h"

namespace syncline::core {

// Groups changes by their time into *bursts*, such as those of one `rm -r`. Its memory grows with
// the number of seconds in which something has changed. Times are milliseconds since 1970.
class Bursts {
 public:
  // A program that works through many files does not pause for this long.
  static constexpr std::uint64_t kPauseMs = 2'000;
  // Users and administrators change fewer files at once. One of those may be a web shell that they
  // have removed, so a smaller burst is not undone along with others.
  static constexpr std::uint64_t kFewestFiles = 10;
  // An FTP client deletes a directory file by file, and may stall. So the bursts of this long
  // before a directory's deletion belong to it.
  static constexpr std::uint64_t kLongestRemovalMs = 600'000;

  // Counts a change of the file at `path`.
  void add(std::uint64_t at_ms, std::string_view path);
  // Returns the bursts, the earliest first. `pause_ms` is at least a second.
  std::vector<Burst> split(std::uint64_t pause_ms = kPauseMs) const;
  // Takes the changes for those of one server since the start of its mass change, and fills in the
  // view's fields about that mass change. `alarm` lasts from that start until the alarm was raised.
  void find_mass_change(const Period& alarm, HistoryView& view) const;

 private:
  std::map<std::uint64_t, Burst> seconds_;
};

// Returns the times between the bursts, less a margin that is shorter than `pause_ms` on each side.
Pauses pauses_between(std::span<const Burst> bursts, std::uint64_t pause_ms = Bursts::kPauseMs);

// True if a web server may run the file, to judge by its name.
bool may_be_run(std::string_view path);

// Picks the changes of a plan that its user is least likely to expect: returning files that a web
// server may run, and what undoes something outside the largest burst, which is taken for the
// damage.
class Surprises {
 public:
  // `line` undoes what `writer` has done at `at_ms`.
  void add(const NodeId& writer, std::uint64_t at_ms, HistoryView::Line line);
  // For a file that was created after the damage had begun, and comes back.
  void add_latecomer(HistoryView::Line line);
  // Fills in `view.surprises`, with at most limits::history_listed lines, and `view.runnable`.
  // Files that come back precede the others. A plan that is so short that it is shown whole gets
  // none.
  void finish(HistoryView& view);

 private:
  bool takes_as_runnable(const HistoryView::Line& line);

  std::map<NodeId, Bursts> bursts_;
  // The first few lines of each second and writer.
  std::map<std::pair<std::uint64_t, NodeId>, std::vector<HistoryView::Line>> samples_;
  std::vector<HistoryView::Line> runnable_, latecomers_;
  std::uint64_t changes_ = 0;
};

}  // namespace syncline::core
