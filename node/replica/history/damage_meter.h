#pragma once
#include <map>
#include <set>

#include "node/replica/api/history.h"
#include "node/replica/api/history_policy.h"
#include "node/replica/base/timeline.h"
#include "storage/disk/footprint.h"

namespace syncline::core {

// Adds up what one writer has destroyed in a sliding window, for an early warning. The writer can
// fool it, so no version's fate rests on it. Times are those of the changes, so a node that catches
// up on a week does not take it for a minute.
//
// A rename arrives as a copy and a loss of the same bytes, in either order. Such a pair cancels
// out.
class DamageMeter {
 public:
  static constexpr std::uint64_t kWindowMs = 600'000;

  // Counts a deletion or rewrite. `folder_bytes` is the size of the folder before it. A path counts
  // once in a window, so that an upload in chunks is no mass change.
  void add(std::uint64_t at_ms, const Record& replaced, const Content& after,
           std::uint64_t folder_bytes);
  // Counts a new name for bytes that the folder already has.
  void add_copy(std::uint64_t at_ms, const Content& content);
  // Returns the mass change, without its writer, if the window has one.
  std::optional<MassChange> judge(const HistoryPolicy& policy, const Footprint& quota) const;

 private:
  using Files = std::multiset<std::pair<Hash128, std::uint64_t>>;  // hashes and sizes
  struct Slot {
    std::uint64_t files = 0, bytes = 0, folder_bytes = 0;
    Files losses, copies;         // not paired yet
    std::set<std::size_t> paths;  // hashes of those that count in `files`
  };
  Slot& slot_at(std::uint64_t ms);
  Slot* take(Files Slot::*files, const Content& content);
  bool has_capacity() const;
  bool has_counted(std::size_t path_hash) const;

  std::map<std::uint64_t, Slot> slots_;  // by their start
  Timeline timeline_;
};

}  // namespace syncline::core
