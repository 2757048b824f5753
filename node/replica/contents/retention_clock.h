#pragma once
#include "node/replica/ledger/folder_scope.h"
#include "node/replica/peers/peers.h"

namespace syncline::core {

// The time by which one folder's past versions age, in ms since 1970. It runs with the monotonic
// clock, and follows a step of the wall clock only if most members share that step. A restart is a
// step, too. So one wrong clock can make a version stay longer, but never shorter.
class RetentionClock {
 public:
  RetentionClock(FolderScope& folder, const Peers& peers);

  // Decides what has expired.
  std::uint64_t now_ms() const;
  // Dates a row that is stored now. While the two clocks differ either may be right, so this is the
  // later one.
  std::uint64_t timestamp_ms() const { return std::max(now_ms(), wall_ms()); }

  void tick();

 private:
  std::uint64_t wall_ms() const { return std::min(folder_.env.now.wall_ms, Hlc::kMaxMs); }
  bool is_wall_clock_confirmed() const;

  FolderScope& folder_;
  const Peers& peers_;
  std::uint64_t saved_ms_;                // 0: never saved
  std::optional<std::uint64_t> tick_ms_;  // monotonic
  std::uint64_t time_at_tick_ms_ = 0;
};

}  // namespace syncline::core
