#pragma once
#include <algorithm>
#include <set>
#include <tuple>

#include "protocol/arrival.h"
#include "protocol/past_version.h"
#include "storage/index/index.h"

namespace syncline {

// Recognises renames, which no version records. A deleted file counts as *renamed* if the server
// that has deleted it has written another at the same moment, with the same contents and mtime.
class RenameTargets {
 public:
  // The two halves of a rename are published separately, and are dated this far apart at most.
  static constexpr std::uint64_t kSpreadMs = 2'000;

  // Notes a version that a rename may have made, and that was current until `until_ms`. Returns
  // false if it is known already.
  bool add(const Content& content, const ActorId& writer, std::uint64_t written_ms,
           std::uint64_t until_ms = PastVersion::kStillLive) {
    return written_.emplace(content.hash, content.mtime_ns, writer, written_ms, until_ms).second;
  }
  std::size_t size() const { return written_.size(); }

  // True if the deleted version was renamed into one of those that were added, and have outlived
  // it.
  bool has_target_of(const PastVersion& deleted) const {
    const Content& content = deleted.record.content;
    const auto key = [&](std::uint64_t ms) {
      return Written(content.hash, content.mtime_ns, deleted.replaced_on, ms, 0);
    };
    return std::any_of(
        written_.lower_bound(key(deleted.until_ms - std::min(deleted.until_ms, kSpreadMs))),
        written_.lower_bound(key(deleted.until_ms + kSpreadMs + 1)),
        [&](const Written& target) { return std::get<4>(target) > deleted.until_ms; });
  }
  // Like has_target_of(), but first adds the files that have the deleted version's contents now.
  bool was_renamed(const PastVersion& deleted, const Index& index, std::uint64_t now_ms) {
    constexpr std::size_t kCopiesSearched = 64;
    const Record& record = deleted.record;
    if (!needs_bytes(record.content)) return false;
    if (looked_up_.insert(record.content.hash).second) {
      for (const auto& path :
           index.paths_with(record.folder, record.content.hash, kCopiesSearched)) {
        const auto live = index.get(record.folder, path).value_or(PathEntry{}).live;
        if (live) add(live->content, live->dot.actor, arrival_ms(*live, now_ms));
      }
    }
    return has_target_of(deleted);
  }

 private:
  using Written = std::tuple<Hash128, std::int64_t, ActorId, std::uint64_t, std::uint64_t>;
  std::set<Written> written_;
  std::set<Hash128> looked_up_;  // the contents whose current files have been added
};

}  // namespace syncline
