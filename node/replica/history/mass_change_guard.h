#pragma once
#include "node/replica/history/census.h"
#include "node/replica/history/damage_meter.h"
#include "node/replica/peers/peers.h"

namespace syncline::core {

// Raises the alarms of one folder: a warning of a mass change, and an alarm when protected versions
// exceed the quota. Holds back the changes of their writers: at the minimum free space those that
// need space, and with MassChangeMode::hold all that destroy something. Ends an alarm when a rewind
// has undone its change.
class MassChangeGuard {
 public:
  MassChangeGuard(FolderScope& folder, HistoryStore& store, AlarmBook& book, Retention& retention);

  // Call when `successor` has replaced `past` in a folder of that size.
  void on_replaced(const PastVersion& past, const Record& successor, std::uint64_t folder_bytes);
  // Call when a peer's file has become live. It may be a renamed one.
  void on_announced(const std::string& path);

  void load();  // reads the alarms again; call it when the policy has changed
  // Call before Retention::tick(), so that a verdict counts at once.
  void tick(const Peers& peers);
  std::uint64_t next_tick_ms() const {
    return book_.is_stale() || release_after_ || census_ ? 0 : kNever;
  }
  // Census::main_directory() of the latest census.
  const std::string& main_directory() const { return main_directory_; }

 private:
  NodeId writer_to_watch(const Record& version, std::uint64_t at_ms);
  void report(const MassChange& change) {
    book_.report(change);
    load();
  }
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
  std::map<NodeId, DamageMeter> meters_;  // by writer; only a verdict resets one
  std::optional<Census> census_;
  std::string main_directory_;
  std::array<std::uint64_t, 4> counted_state_{};  // at the start of the last census
  std::uint64_t census_ms_ = 0;                   // the earliest start of the next one
  std::uint64_t publish_ms_ = kNever;             // when the counts will have stood for long enough
  std::optional<std::string> release_after_{""};  // set while held paths are being released
};

}  // namespace syncline::core
