#pragma once
#include <deque>

#include "node/replica/mass_change/census.h"
#include "node/replica/mass_change/damage_meter.h"
#include "node/replica/peers/peers.h"

namespace syncline::core {

// Raises the two kinds of alarm of one folder: a warning when one server (the *writer*) deletes or
// rewrites many files, and an alarm when protected past versions (those that must stay for the
// whole retention period) exceed the history's quota.
//
// While an alarm is open, this node *holds* back (does not apply to its disk) those changes of the
// writer that would take the disk below its minimum free space. With MassChangeMode::hold, it holds
// back all that destroy something. An alarm ends with the administrator's *verdict* (approve or
// reject), or when a rewind (a restore of the folder to an earlier time) has undone the change.
class MassChangeGuard {
 public:
  MassChangeGuard(FolderScope& folder, HistoryStore& store, AlarmBook& book, Retention& retention);

  // Call this when `successor` has replaced `past`. `folder_bytes` is the folder's size before
  // that.
  void on_replaced(const PastVersion& past, const Record& successor, std::uint64_t folder_bytes);
  // Call this when `file` has become the current version of a path that had no contents, so that a
  // rename is not counted as damage.
  void on_new_file(const Record& file);

  void load();  // reads the alarms again; call it when the policy or a cache changes
  // Call this before Retention::tick(), so that an approval can free space in the same tick.
  void tick(const Peers& peers);
  std::uint64_t next_tick_ms() const;
  // Returns the directory from which most of the protected versions come, or "".
  const std::string& main_directory() const { return main_directory_; }

 private:
  // Deletions that would raise an alarm, unless they turn out to be the first halves of renames.
  struct Suspicion {
    MassChange change;
    std::uint64_t since_ms = 0, due_ms = 0;  // monotonic
  };
  // What a writer has done since its latest mass change was reported.
  struct Aftermath {
    std::deque<std::uint64_t> latest_ms;  // the last few changes of that mass change, in order
    DamageMeter meter{};                  // for the changes after it had ended
  };

  NodeId writer_to_watch(const Record& version, std::uint64_t at_ms);
  Aftermath& aftermath_of(const NodeId& writer);
  bool follows_mass_change(const NodeId& writer, std::uint64_t at_ms);
  DamageMeter* meter_for(const NodeId& writer, std::uint64_t at_ms);
  bool was_added_during_alarm(const PastVersion& past) const;
  void report_mass_change(const NodeId& writer, const MassChange& change);
  void report(const MassChange& change) {
    book_.report(change);
    load();
  }
  void report_suspicions(const Peers& peers);
  void raise_urgency(const PastVersion& past, const Record& successor);
  void begin_census();
  void end_census(const Peers& peers);
  void end_if_undone(const MassChange& alarm, const Peers& peers);
  void publish_counts();
  void update_reports();
  void release_page();

  FolderScope& folder_;
  HistoryStore& store_;
  AlarmBook& book_;
  Retention& retention_;
  std::map<NodeId, DamageMeter> meters_;    // by writer; a verdict on that writer resets its meter
  std::map<NodeId, Suspicion> suspicions_;  // by writer
  std::map<NodeId, Aftermath> aftermaths_;  // by writer
  std::optional<Census> census_;
  std::string main_directory_;
  // A summary of the history when the last Census (a pass that counts the destroyed files) began.
  // The next one begins only if this has changed, or if there is some urgency.
  struct CountedState {
    std::array<std::uint64_t, 3> size{};
    std::array<std::uint64_t, 3>
        excess{};  // what an alarm about the quota depends on, if one is due
  } counted_state_;
  std::uint64_t counted_ms_ = 0;  // when the last Census ended; monotonic
  // The files that the open alarms may have gained since the last Census began. It is set to its
  // maximum when an alarm may have to begin or to end.
  std::uint64_t urgency_ = 0;
  std::uint64_t calm_at_ms_ = 0;  // until then, an alarm's damage counts as going on; monotonic
  // When to send corrected file counts to the other members. Each new correction postpones that.
  std::uint64_t publish_ms_ = kNever;
  // While the held paths are being checked for release, the last one checked. Unset otherwise.
  std::optional<std::string> release_after_{""};
};

}  // namespace syncline::core
