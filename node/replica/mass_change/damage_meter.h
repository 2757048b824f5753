#pragma once
#include <map>
#include <set>

#include "node/replica/api/history.h"
#include "node/replica/api/history_policy.h"
#include "node/replica/base/timeline.h"
#include "storage/disk/footprint.h"

namespace syncline::core {

// Adds up the files that one server has deleted or rewritten within a sliding window, to give an
// early warning of a mass change, such as ransomware. An attacker can evade this heuristic, so it
// never decides which past versions are kept. It uses the times at which the changes were made, so
// that a node that catches up on a week of changes in a minute raises no alarm.
//
// A rename arrives as a new copy and a deletion of the same contents, in either order. The bytes of
// such a pair do not count.
class DamageMeter {
 public:
  static constexpr std::uint64_t kWindowMs = 600'000;

  // Counts a deletion or rewrite. `folder_bytes` is the size of the folder before it. A path counts
  // once in a window, so that an upload in chunks is no mass change.
  void add(std::uint64_t at_ms, const Record& replaced, const Content& after,
           std::uint64_t folder_bytes);
  // Whether the folder has a new file's bytes under another name, which may be deleted next. The
  // index finds contents only on the disk, so a node that is behind may not know.
  enum class IsCopy : std::uint8_t { no, yes, unknown };
  // Counts a new file. Returns true if it brings back bytes that were counted as damage.
  bool add_file(std::uint64_t at_ms, const Record& file, IsCopy is_copy);
  // Returns a mass change if the window exceeds the policy's limits. The caller fills in its
  // writer.
  std::optional<MassChange> judge(const HistoryPolicy& policy, const Footprint& quota) const;

 private:
  using Files = std::multiset<std::pair<Hash128, std::uint64_t>>;  // hashes and sizes
  // The changes of one short interval of the window.
  struct Slot {
    std::uint64_t files = 0, bytes = 0, folder_bytes = 0;
    Files losses, copies;         // those that have not been matched as the halves of a rename
    std::set<std::size_t> paths;  // hashes of the paths that are counted in `files`
    // The new files with IsCopy::unknown that still exist: hashes of their contents and their
    // paths.
    std::set<std::pair<Hash128, std::size_t>> possible_copies;
  };
  Slot& slot_at(std::uint64_t ms);
  Slot* take(Files Slot::* files, const Content& content);
  bool take_possible_copy(const Hash128& content);
  bool has_capacity() const;
  bool has_counted(std::size_t path_hash) const;

  std::map<std::uint64_t, Slot> slots_;  // by the start of their interval
  Timeline timeline_;
};

}  // namespace syncline::core
