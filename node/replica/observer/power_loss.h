#pragma once
#include <set>

#include "node/replica/peers/peers.h"

namespace syncline::core {

// The node's progress in recovering from a power loss. Kept in the index, so that a kill -9 changes
// nothing. See Leftovers for what happens meanwhile.
class PowerLoss {
 public:
  PowerLoss(Env& env, const Members& members, const Peers& peers);

  bool recovering() const { return recovering_; }
  // True while the disk may show what the index has forgotten.
  bool may_have_leftovers() const { return recovering_ || env_.index.distrusts_any(); }
  // True until a scan has listed the folder's leftovers.
  bool awaits_scan(FolderId folder) const { return recovering_ && !scanned_.contains(folder); }
  // The wall-clock time of the first boot after the power loss. A later change is no leftover.
  std::uint64_t boot_wall_ms() const { return boot_wall_ms_; }
  // True once this node holds all that the members knew, or has waited long enough for them.
  bool has_heard_members();

  void on_first_step();
  void set_scanned(FolderId folder, bool scanned);
  void finish();

 private:
  void save();

  Env& env_;
  const Members& members_;
  const Peers& peers_;
  bool recovering_ = false, heard_members_ = false;
  std::uint64_t boot_wall_ms_ = UINT64_MAX;
  std::set<FolderId> scanned_;
};

}  // namespace syncline::core
