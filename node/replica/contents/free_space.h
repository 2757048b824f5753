#pragma once
#include <optional>

#include "node/replica/api/history_policy.h"
#include "node/replica/base/env.h"
#include "storage/disk/footprint.h"

namespace syncline::core {

// Shares one folder's disk between the history and the files that arrive. The applier reserves
// space here, and the history's Retention frees space. Between two measurements the free space is
// an estimate. No past version depends on it: a wrong estimate only lets the disk run full.
class FreeSpace {
 public:
  FreeSpace(const Env& env, const HistoryPolicy& policy) : env_(env), policy_(policy) {}

  // Until the disk has been measured, the quota is endless and the others are zero.
  bool is_measured() const { return disk_.has_value(); }
  Footprint quota() const;
  Footprint min_free() const {
    return disk_.value_or(DiskUsage{}).total.percent(policy_.min_free_percent);
  }
  Footprint measured_free() const { return disk_.value_or(DiskUsage{}).free; }
  // True if the disk is below the minimum free space, or changes are held because it would be.
  bool is_at_min_free() const { return is_holding() || !min_free().fits(measured_free()); }

  // Reserves `need` if the minimum free space remains. Returns whether it did.
  bool take_above_min_free(const Footprint& need);
  // Reserves space below the minimum free space. Returns false if the file should wait a moment for
  // the history to give way. `history` is what that has in all.
  bool take_below_min_free(const Footprint& need, const Footprint& history);

  // Notes a change that is held until it fits above the minimum free space.
  void hold(const Footprint& need) { least_held_ = least_held_.value_or(need).least(need); }
  bool is_holding() const { return least_held_.has_value(); }
  bool fits_above_min_free(const Footprint& need) const;
  // True, once per measurement, if a held change may fit by now.
  bool take_news_for_held() {
    return std::exchange(is_news_, false) && is_holding() && fits_above_min_free(*least_held_);
  }
  void forget_held() { least_held_.reset(); }

  // `unwritten`: what running tasks are still to write.
  void on_measured(const DiskUsage& disk, const Footprint& unwritten, const Footprint& history);
  bool wants_measuring() const { return !asked_.empty(); }
  // Return what the history has to give up for the minimum free space, and for files that would not
  // fit at all.
  Footprint deficit() const { return deficit_; }
  Footprint urgent_deficit() const { return urgent_deficit_; }
  void on_dropped(const Footprint& dropped);
  // Call when the history has given up all that it can.
  void on_trimmed() { is_spent_ = !deficit_.empty(); }

 private:
  const Env& env_;
  const HistoryPolicy& policy_;
  std::optional<DiskUsage> disk_;
  Footprint free_;     // the estimate
  Footprint asked_;    // the largest need below the minimum free space since the last measurement
  Footprint dropped_;  // so lately that the disk may not show it yet
  std::uint64_t dropped_until_ms_ = 0;
  Footprint deficit_, urgent_deficit_;
  std::optional<Footprint> least_held_;
  bool is_news_ = false;
  bool is_spent_ = false;  // waiting for the history is of no use
};

}  // namespace syncline::core
