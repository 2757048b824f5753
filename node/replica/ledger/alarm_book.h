#pragma once
#include "node/replica/api/history.h"
#include "node/replica/ledger/ledger.h"

namespace syncline::core {

// The alarms of one folder, and the administrator's verdicts on them. Both are values in the
// cluster's own folder. So they survive restarts, every member shows them, and any member can
// decide. Each member has a report of its own about a writer. A mere warning ends after a day.
class AlarmBook {
 public:
  struct Verdict {
    Period period;  // from the alarm's start until the decision
    bool approves = false;
    bool operator==(const Verdict&) const = default;
  };
  using Verdicts = std::map<NodeId, std::vector<Verdict>>;  // by writer; the latest last

  AlarmBook(Env& env, Ledger& ledger, FolderId folder);

  // Call when a value of the cluster's own folder has changed.
  void on_value(const std::string& name) { stale_ |= is_at_or_below(name, directory_); }
  bool is_stale() const { return stale_ || env_.now.wall_ms >= expiry_ms_; }
  // Reads the values again. The methods below tell what was read.
  void load();

  // All members' reports, merged into one for each writer.
  const std::vector<MassChange>& open() const { return open_; }
  // Returns this node's open report, or one that changes nothing in a merge.
  MassChange own(const NodeId& writer) const;
  const Verdicts& verdicts() const { return verdicts_; }
  // Only on an archive: those that were given on this node. No member can write them.
  const Verdicts& own_verdicts() const { return own_verdicts_; }
  Verdict last_verdict(const NodeId& writer) const;
  // Corrects `files` and `bytes` of an open alarm, on this node. Returns whether that is news.
  bool recount(const MassChange& counted);

  // Replaces this node's report. A report without a reason is withdrawn.
  void report(const MassChange& change);
  // Puts the alarm's count into this node's report, if it has one. A warning ends no later by that.
  void correct_report(const MassChange& alarm);
  // Ends the writer's alarm, if it has one.
  void decide(const NodeId& writer, bool approves);

 private:
  void read_verdicts(Reader& in, std::uint64_t latest_ms);
  void read_own_verdicts();
  void read_report(Reader& in, std::uint64_t latest_ms);
  void write_report(const MassChange& change, std::optional<std::uint64_t> date_ms);

  Env& env_;
  Ledger& ledger_;
  const std::string directory_;  // of the values
  Verdicts verdicts_, own_verdicts_;
  std::map<NodeId, MassChange> own_;
  std::map<NodeId, std::uint64_t> own_dates_ms_;  // from when the day of each warning counts
  std::map<NodeId, MassChange> counted_;          // by recount()
  std::vector<MassChange> open_;
  std::uint64_t expiry_ms_ = kNever;  // of the first warning, by the wall clock
  bool stale_ = true;
};

}  // namespace syncline::core
