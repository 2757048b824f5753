#pragma once
#include <deque>

#include "node/replica/ledger/folder_scope.h"
#include "node/replica/peers/peers.h"

namespace syncline::core {

// Protects an archive (a member that keeps past versions which no other member can erase) against
// backdated changes. An attacker who controls a web server's clock could date an attack in the
// past, so that no rewind (a restore of the folder to an earlier time) undoes it. The archive
// therefore records when it was *in touch* (connected and caught up), and does not believe that a
// change which arrives later was made in such a period. On other nodes this class believes every
// date. Times are milliseconds since 1970.
//
// Example: the archive is in touch until 10:00, and connects again at 11:00. It then receives a
// change that is dated 10:20, and believes that. But a change that is dated 09:00 would have
// arrived by 10:00, so it gets the date 11:00, and a rewind to 09:30 undoes it.
class ArchiveClock {
 public:
  ArchiveClock(FolderScope& folder, const Peers& peers);

  // Returns the date that the history should record for a change that arrives now.
  std::uint64_t date_of(const Record& change) const;
  // Corrects a past version that a peer offers, and that the archive has never seen. It can only
  // have been the current version while the archive was out of touch, so its lifetime is cut to
  // such a period.
  void clamp_lifetime(PastVersion& version) const;

  void tick();
  void save();

 private:
  FolderScope& folder_;
  const Peers& peers_;
  const std::string key_;
  std::uint64_t in_touch_ms_ = 0;  // the last time at which the archive was in touch
  std::uint64_t saved_ms_ = 0;     // the value of `in_touch_ms_` that is saved in the index
  bool is_away_ = true;
  std::deque<Period> absences_;  // the latest periods out of touch, oldest first
};

}  // namespace syncline::core
