#include "node/daemon/monitoring/repeated_conflicts.h"

#include <fmt/format.h>

#include <map>

#include "node/daemon/monitoring/ignore_advice.h"
#include "node/daemon/monitoring/log_pattern.h"
#include "protocol/limits.h"
#include "protocol/text/text.h"

namespace syncline {

const std::vector<std::string>& RepeatedConflicts::paths(const Index& index, FolderId folder,
                                                         std::size_t limit, std::uint64_t now_ms) {
  constexpr std::size_t kMaxNamed = 8;
  constexpr std::uint64_t kReuseMsPerConflict = 2;
  const bool has_candidates = index.counts(folder).open_conflicts >= limit;
  if (has_candidates && now_ms < next_search_ms_) return paths_;
  paths_.clear();
  if (!has_candidates) return paths_;
  const std::vector<Conflict> open = index.conflicts(folder, false, limits::conflicts_listed);
  next_search_ms_ = now_ms + open.size() * kReuseMsPerConflict;
  std::map<std::string_view, std::size_t> counts;
  for (const Conflict& conflict : open) {
    const std::string& path = conflict.loser.path;
    if (++counts[path] != limit) continue;
    if (!index.resolved_conflicts_of(folder, path, {}, 1).empty() ||
        index.open_conflicts_of(folder, path).size() > limit)
      paths_.push_back(path);
    if (paths_.size() == kMaxNamed) break;
  }
  return paths_;
}

std::string repeated_conflicts_text(const std::string& root, const std::string& path) {
  return fmt::format(
      "several servers write to this file, and only its newest conflicts stay open; if it is a "
      "log or a cache, {}, and run `syncline conflicts drop {}`",
      ignore_advice(log_pattern(path)), shell_word(root + '/' + path));
}

}  // namespace syncline
