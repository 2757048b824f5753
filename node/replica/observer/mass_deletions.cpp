#include "node/replica/observer/mass_deletions.h"

#include "protocol/record.h"
#include "protocol/subtree.h"

namespace syncline::core {

// With 16 deletions, this amounts to 64 a second: more than logouts, and less than `find -exec rm`.
constexpr std::uint64_t kRecentDeletionMs = 250;
constexpr std::size_t kMaxParallelMassDeletions = 4;

static std::string_view top_level_directory(std::string_view path) {
  return parent_path(path).substr(0, path.find('/'));
}

bool MassDeletions::follows_many(const std::string& path) const {
  const std::string_view top = top_level_directory(path);
  std::string_view common;
  std::size_t count = 0;
  for (const Recent& other : recent_) {
    if (top_level_directory(other.path) != top) continue;
    if (count == 0) common = parent_path(other.path);
    while (!is_at_or_below(other.path, common)) common = parent_path(common);
    if (++count == many_) return is_at_or_below(path, common);
  }
  return false;
}

std::vector<std::string> MassDeletions::add(const std::string& path, std::uint64_t now_ms) {
  while (!recent_.empty() && (recent_.size() > kMaxParallelMassDeletions * many_ ||
                              recent_.back().at_ms + kRecentDeletionMs < now_ms))
    recent_.pop_back();
  const bool is_single = !follows_many(path);
  recent_.push_front({path, now_ms});
  if (is_single) return {};
  std::vector<std::string> paths;
  for (Recent& each : recent_) {
    if (!each.is_single || parent_path(each.path) != parent_path(path)) continue;
    each.is_single = false;
    paths.push_back(each.path);
  }
  return paths;
}

}  // namespace syncline::core
