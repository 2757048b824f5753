#include "node/daemon/commands/history/usage_tally.h"

#include <algorithm>

#include "protocol/subtree.h"

namespace syncline {

void UsageTally::add(FolderId folder, const std::string& path, std::uint64_t bytes) {
  const auto contains_path = [&](const Open& open) {
    return folder == folder_ &&
           is_at_or_below(path, std::string_view(path_).substr(0, open.length));
  };
  while (!open_.empty() && !contains_path(open_.back())) close_deepest();
  folder_ = folder;
  path_ = path;
  for (std::size_t length = open_.empty() ? 0 : open_.back().length; length < path.size();) {
    if (!open_.empty()) open_.back().is_directory = true;
    length = std::min(path.find('/', length + 1), path.size());
    open_.push_back({length});
  }
  open_.back().bytes += bytes;
  ++open_.back().versions;
}

void UsageTally::close_deepest() {
  const Open sum = open_.back();
  open_.pop_back();
  if (!open_.empty()) {
    Open& parent = open_.back();
    parent.bytes += sum.bytes;
    parent.versions += sum.versions;
    if (sum.is_directory)
      parent.most_in_subdirectory = std::max(parent.most_in_subdirectory, sum.versions);
  }
  // A file with several versions may be a log, whose directory must not be ignored for its sake.
  const bool is_listed = sum.is_directory ? sum.versions > sum.most_in_subdirectory
                                          : sum.versions > 1 || open_.empty();
  if (!is_listed) return;
  ++sum_count_;
  // Among equal sums, a directory comes before what is in it.
  largest_.emplace_hint(
      largest_.lower_bound(sum.bytes), sum.bytes,
      Sum{folder_, path_.substr(0, sum.length), sum.is_directory, sum.bytes, sum.versions});
  if (largest_.size() > limit_) largest_.erase(std::prev(largest_.end()));
}

std::vector<UsageTally::Sum> UsageTally::finish() {
  while (!open_.empty()) close_deepest();
  std::vector<Sum> sums;
  sums.reserve(largest_.size());
  for (const auto& ranked : largest_) sums.push_back(ranked.second);
  return sums;
}

}  // namespace syncline
