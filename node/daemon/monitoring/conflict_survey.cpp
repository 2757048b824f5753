#include "node/daemon/monitoring/conflict_survey.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "node/daemon/monitoring/log_pattern.h"
#include "node/daemon/monitoring/path_purpose.h"
#include "protocol/access_rule.h"
#include "protocol/ignore_mistake.h"
#include "protocol/text/text.h"

namespace syncline {

void ConflictSurvey::end_path(const Index& index, FolderId folder, std::size_t limit) {
  constexpr std::size_t kMaxNamed = 8;
  const std::size_t open = std::exchange(pass_.open, 0);
  const std::size_t old = std::exchange(pass_.old, 0);
  pass_.found.old += old;
  if (open < limit || old == open) return;
  if (open == limit && index.resolved_conflicts_of(folder, pass_.path, {}, 1).empty()) return;
  if (pass_.found.repeated.size() < kMaxNamed)
    pass_.found.repeated.push_back(pass_.path);
  else
    ++pass_.found.more_repeated;
}

const ConflictSurvey::Findings& ConflictSurvey::findings(const Index& index, FolderId folder,
                                                         std::size_t limit, Now now) {
  constexpr std::uint64_t kWarnMs = 7 * 24 * 3'600'000ULL, kReuseMsPerConflict = 2;
  constexpr std::size_t kPage = 4096;
  const std::uint64_t count = index.counts(folder).open_conflicts;
  findings_.old = std::min(findings_.old, count);
  if (count < limit) findings_ = {.old = findings_.old};
  if (count == 0) pass_ = {};
  if (count == 0 || now.mono_ms < next_survey_ms_) return findings_;
  const auto page = index.open_conflicts_after(folder, pass_.path, pass_.loser, kPage);
  for (const Conflict& conflict : page) {
    if (conflict.loser.path != pass_.path) end_path(index, folder, limit);
    pass_.path = conflict.loser.path;
    pass_.loser = conflict.loser.dot;
    ++pass_.open;
    if (conflict.detected.ms() + kWarnMs <= now.wall_ms) ++pass_.old;
  }
  if (page.size() == kPage) return findings_;
  end_path(index, folder, limit);
  findings_ = std::exchange(pass_, {}).found;
  findings_.old = std::min(findings_.old, count);
  next_survey_ms_ = now.mono_ms + count * kReuseMsPerConflict;
  return findings_;
}

std::string repeated_conflicts_text(const std::string& folder, const std::string& root,
                                    const std::string& path) {
  // If it were ignored, a new server would get the files that it protects without it.
  if (is_access_rule(path))
    return fmt::format(
        "several servers write to this access rule, and only its newest conflicts stay open; make "
        "sure that they all write the same text, and then run `syncline conflicts drop {}`",
        shell_word(root + '/' + path));
  const PathPurpose purpose = purpose_of_path(path, false);
  if (purpose == PathPurpose::unknown)
    return fmt::format(
        "several servers write to this file, and only its newest conflicts stay open; check them "
        "with `syncline conflicts {0}`, and then run `syncline conflicts drop {0}`",
        shell_word(root + '/' + path));
  if (purpose == PathPurpose::cache)
    return fmt::format(
        "several servers write to this file, and only its newest conflicts stay open; if the "
        "application can make it again, run `{}`",
        cache_add_command(folder, log_pattern(path)));
  return fmt::format(
      "several servers write to this file, and only its newest conflicts stay open; if it is a "
      "log, run `{}`, and then `syncline conflicts drop {}`",
      ignore_add_command(folder, log_pattern(path)), shell_word(root + '/' + path));
}

}  // namespace syncline
