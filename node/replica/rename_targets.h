#pragma once
#include <algorithm>
#include <set>
#include <tuple>

#include "protocol/past_version.h"

namespace syncline {

// Recognises renames, which no version records. A deleted file counts as *renamed* if the server
// that has deleted it has written another at the same moment, with the same contents and mtime.
class RenameTargets {
 public:
  // The two halves of a rename are published separately, and are dated this far apart at most.
  static constexpr std::uint64_t kSpreadMs = 2'000;

  // Notes a version that a rename may have made. Returns false if it is known already.
  bool add(const Content& content, const ActorId& writer, std::uint64_t written_ms) {
    return written_.emplace(content.hash, content.mtime_ns, writer, written_ms).second;
  }
  std::size_t size() const { return written_.size(); }

  // True if the deleted version was renamed into one of those that were added.
  bool has_target_of(const PastVersion& deleted) const {
    const Content& content = deleted.record.content;
    const auto key = [&](std::uint64_t ms) {
      return std::tuple(content.hash, content.mtime_ns, deleted.replaced_on, ms);
    };
    const auto first =
        written_.lower_bound(key(deleted.until_ms - std::min(deleted.until_ms, kSpreadMs)));
    return first != written_.end() && *first <= key(deleted.until_ms + kSpreadMs);
  }

 private:
  std::set<std::tuple<Hash128, std::int64_t, ActorId, std::uint64_t>> written_;
};

}  // namespace syncline
