#include "node/daemon/monitoring/conflict_survey.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "node/daemon/monitoring/ignore_advice.h"
#include "node/daemon/monitoring/log_pattern.h"
#include "protocol/limits.h"
#include "protocol/text/text.h"

namespace syncline {

const ConflictSurvey::Findings& ConflictSurvey::findings(const Index& index, FolderId folder,
                                                         std::size_t limit, Now now) {
  constexpr std::uint64_t kWarnMs = 7 * 24 * 3'600'000ULL, kReuseMsPerConflict = 2;
  constexpr std::size_t kMaxNamed = 8;
  const std::uint64_t count = index.counts(folder).open_conflicts;
  findings_.old = std::min(findings_.old, count);
  if (count < limit) findings_.repeated.clear();
  if (count == 0 || now.mono_ms < next_survey_ms_) return findings_;
  const std::vector<Conflict> open = index.conflicts(folder, false, limits::conflicts_listed);
  next_survey_ms_ = now.mono_ms + open.size() * kReuseMsPerConflict;
  findings_ = {};
  struct Counts {
    std::size_t open = 0, old = 0;
  };
  std::map<std::string_view, Counts> paths;
  for (const Conflict& conflict : open) {
    Counts& counts = paths[conflict.loser.path];
    ++counts.open;
    if (conflict.detected.ms() + kWarnMs <= now.wall_ms) ++counts.old;
  }
  for (const auto& [path, counts] : paths) {
    findings_.old += counts.old;
    if (counts.open < limit || counts.old == counts.open || findings_.repeated.size() == kMaxNamed)
      continue;
    if (counts.open > limit || !index.resolved_conflicts_of(folder, path, {}, 1).empty())
      findings_.repeated.emplace_back(path);
  }
  return findings_;
}

std::string repeated_conflicts_text(const std::string& root, const std::string& path) {
  return fmt::format(
      "several servers write to this file, and only its newest conflicts stay open; if it is a "
      "log or a cache, {}, and run `syncline conflicts drop {}`",
      ignore_advice(log_pattern(path)), shell_word(root + '/' + path));
}

}  // namespace syncline
