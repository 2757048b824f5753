#pragma once
#include <algorithm>
#include <ranges>
#include <set>
#include <tuple>
#include <variant>

#include "protocol/arrival.h"
#include "protocol/past_version.h"
#include "storage/index/index.h"

namespace syncline {

// Recognises renames, which no version records. A deleted file counts as *renamed* if the server
// that has deleted it has written another at the same moment, with the same contents and mtime.
// `Note` is what the user remembers about each target. It must be ordered.
template <class Note>
class NotedRenameTargets {
 public:
  // The two halves of a rename are published separately, and are dated this far apart at most.
  static constexpr std::uint64_t kSpreadMs = 2'000;
  static constexpr std::size_t kCopiesSearched = 64;
  struct Target {
    std::tuple<Hash128, std::int64_t, ActorId> written;  // the contents, the mtime and the writer
    std::uint64_t written_ms = 0, until_ms = 0;
    Note note{};
    auto operator<=>(const Target&) const = default;
  };

  // Notes a version that a rename may have made, and that was current until `until_ms`. Returns
  // false if it is known already.
  bool add(const Content& content, const ActorId& writer, std::uint64_t written_ms,
           std::uint64_t until_ms = PastVersion::kStillLive, Note note = {}) {
    return targets_.insert({{content.hash, content.mtime_ns, writer}, written_ms, until_ms, note})
        .second;
  }
  // Adds the files that have the version's contents now, each with `note_of(path)`.
  void add_live_copies(const Record& version, const Index& index, std::uint64_t now_ms,
                       const auto& note_of) {
    if (!looked_up_.insert(version.content.hash).second) return;
    for (const auto& path :
         index.paths_with(version.folder, version.content.hash, kCopiesSearched)) {
      if (const auto live = index.get(version.folder, path).value_or(PathEntry{}).live)
        add(live->content, live->dot.actor, arrival_ms(*live, now_ms), PastVersion::kStillLive,
            note_of(path));
    }
  }
  std::size_t size() const { return targets_.size(); }

  // Returns the targets that `server` has written about when it deleted these contents. One that
  // has not outlived the deletion cannot be their new name.
  auto written_near(const Content& content, const ActorId& server, std::uint64_t deleted_ms) const {
    const auto at = [&](std::uint64_t ms) {
      return targets_.lower_bound({{content.hash, content.mtime_ns, server}, ms});
    };
    return std::ranges::subrange(at(deleted_ms - std::min(deleted_ms, kSpreadMs)),
                                 at(deleted_ms + kSpreadMs + 1));
  }
  // True if the deleted version was renamed into one of those that were added.
  bool has_target_of(const PastVersion& deleted) const {
    return std::ranges::any_of(
        written_near(deleted.record.content, deleted.replaced_on, deleted.until_ms),
        [&](const Target& target) { return target.until_ms > deleted.until_ms; });
  }
  // Like has_target_of(), but first adds the files that have the deleted version's contents now.
  bool was_renamed(const PastVersion& deleted, const Index& index, std::uint64_t now_ms) {
    if (!needs_bytes(deleted.record.content)) return false;
    add_live_copies(deleted.record, index, now_ms, [](const std::string&) { return Note{}; });
    return has_target_of(deleted);
  }

 private:
  std::set<Target> targets_;
  std::set<Hash128> looked_up_;  // the contents whose current files have been added
};
using RenameTargets = NotedRenameTargets<std::monostate>;

}  // namespace syncline
