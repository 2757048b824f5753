#pragma once
#include "node/replica/ledger/ledger.h"
#include "node/replica/peers/peers.h"

namespace syncline::core {

// True if a node may have had `version`, and have forgotten it together with the tombstone that
// ended it. That an index does not have the version is then no evidence of anything.
bool may_be_disposed(const Env& env, const Record& version);

// Erases the tombstones of files in disposable folders (folders for session files) after an hour.
// It sweeps these folders in periodic rounds, one page of paths at a time. Unlike the
// TombstoneCollector, it does not wait for disconnected members, because they find the deletions by
// comparing their list of files with a peer's when they return (RollCalls).
class Disposer {
 public:
  Disposer(Env& env, Ledger& ledger, const Peers& peers)
      : env_(env), ledger_(ledger), peers_(peers) {}

  void tick(bool is_fully_synced);
  std::uint64_t next_tick_ms() const { return unswept_.empty() ? kNever : due_ms_; }

 private:
  void begin_round_if_due();
  void sweep_page();

  Env& env_;
  Ledger& ledger_;
  const Peers& peers_;
  Now round_{};                    // when the last round began
  std::uint64_t due_ms_ = 0;       // when to sweep the next page, or try again to begin a round
  std::vector<FolderId> unswept_;  // the folders that this round has yet to finish
  std::string cursor_;             // the last path that was swept in `unswept_.back()`
};

}  // namespace syncline::core
