#pragma once
#include <map>

#include "node/replica/api/history.h"
#include "node/replica/api/history_policy.h"

namespace syncline::core {

// True if the change deletes a file's bytes, or rewrites them as no optimiser would. An optimiser
// makes a file smaller, but leaves more than a stub. Encryption never makes a file smaller.
bool is_destructive(const Content& before, const Content& after);

// Adds up what one writer has destroyed in a sliding window. Times are those of the changes, so a
// node that catches up on a week does not take it for a minute.
class DamageMeter {
 public:
  static constexpr std::uint64_t kWindowMs = 600'000;

  // Counts a destroyed file. `folder_bytes` is the size of the folder with that file.
  void add(std::uint64_t at_ms, std::uint64_t bytes, std::uint64_t folder_bytes);
  // Counts a file that has got a new name, whose bytes survive the deletion of its old name.
  void add_move(std::uint64_t at_ms, std::uint64_t bytes);
  // Returns the mass change, without its writer, if the window has one.
  std::optional<MassChange> judge(const HistoryPolicy& policy) const;

 private:
  struct Slot {
    Period period{UINT64_MAX, 0};
    std::uint64_t files = 0, bytes = 0, moved_bytes = 0, folder_bytes = 0;
  };
  Slot& slot_at(std::uint64_t ms);

  std::map<std::uint64_t, Slot> slots_;  // by their start
};

}  // namespace syncline::core
