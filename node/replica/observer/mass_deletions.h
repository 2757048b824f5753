#pragma once
#include <cstdint>
#include <deque>
#include <string>
#include <vector>

namespace syncline::core {

// Tells the deletions of an `rm -r` or a cleanup job from single ones, such as a logout. A deletion
// belongs to a *mass deletion* if many others in its top-level directory have come just before it,
// and it lies in the deepest directory that contains those. So a logout in storage/sessions stays
// single while storage/cache is being emptied. Not thread-safe.
class MassDeletions {
 public:
  // `many` is the number of deletions that may come at once and still be single; at least 1.
  explicit MassDeletions(std::size_t many) : many_(many) {}

  // Records a deletion at the monotonic time `now_ms`. Returns nothing if it is single. Otherwise
  // returns its path, and those of the latest deletions in its directory that had seemed single.
  std::vector<std::string> add(const std::string& path, std::uint64_t now_ms);

 private:
  struct Recent {
    std::string path;
    std::uint64_t at_ms = 0;
    bool is_single = true;
  };

  bool follows_many(const std::string& path) const;

  const std::size_t many_;
  std::deque<Recent> recent_;  // the latest first; at most a few times `many_`
};

}  // namespace syncline::core
