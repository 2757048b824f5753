#pragma once
#include <map>
#include <set>

#include "node/replica/api/history.h"
#include "node/replica/api/history_policy.h"

namespace syncline::core {

// True if the change deletes a file's bytes, or rewrites them as no optimiser would. An optimiser
// makes a file smaller, but leaves more than a stub. Encryption never makes a file smaller.
bool is_destructive(const Content& before, const Content& after);

// Adds up what one writer has destroyed in a sliding window. Times are those of the changes, so a
// node that catches up on a week does not take it for a minute.
//
// A rename arrives as a copy and a loss of the same bytes, in either order. Such a pair cancels
// out.
class DamageMeter {
 public:
  static constexpr std::uint64_t kWindowMs = 600'000;

  // Notes a deletion or rewrite that may not count: of an empty file or a link, or one that shrinks
  // a file. A mass change reaches back over such changes if they lead up to it without a pause.
  void note_change(std::uint64_t at_ms);
  // Counts a destroyed file. `folder_bytes` is the size of the folder with that file.
  void add(std::uint64_t at_ms, const Content& content, std::uint64_t folder_bytes);
  // Counts a new name for bytes that the folder already has.
  void add_copy(std::uint64_t at_ms, const Content& content);
  // True if the window has had too many copies to remember. add() may then miss a rename.
  bool has_forgotten_copies() const;
  // Returns the mass change, without its writer, if the window has one.
  std::optional<MassChange> judge(const HistoryPolicy& policy) const;

 private:
  using Files = std::multiset<std::pair<Hash128, std::uint64_t>>;  // hashes and sizes
  struct Slot {
    Period period{UINT64_MAX, 0};
    std::uint64_t files = 0, bytes = 0, folder_bytes = 0;
    Files losses, copies;            // not paired yet
    std::uint64_t copied_bytes = 0;  // of `copies`
    bool forgot_copies = false;
  };
  Slot& slot_at(std::uint64_t ms);
  Slot* take(Files Slot::*files, const Content& content);
  bool has_room() const;

  std::map<std::uint64_t, Slot> slots_;  // by their start
  Period streak_{0, 0};                  // the latest changes without a pause
};

}  // namespace syncline::core
