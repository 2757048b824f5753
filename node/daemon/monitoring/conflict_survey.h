#pragma once
#include <string>
#include <vector>

#include "node/replica/api/events.h"
#include "storage/index/index.h"

namespace syncline {

// Finds out which of one folder's open conflicts deserve a warning. A conflict does for a week,
// because a warning that never ends teaches people to ignore all warnings. Loop thread.
class ConflictSurvey {
 public:
  struct Findings {
    std::uint64_t old = 0;  // open conflicts that arose more than a week ago
    // A few files that keep causing conflicts, such as a log to which several servers append.
    std::vector<std::string> repeated{};
    std::size_t more_repeated = 0;  // those beyond the few
  };
  // A path counts as `repeated` if it has `limit` open conflicts, one of them recent, and has had
  // more than that. One race of all servers is therefore not enough. Each call reads one page of
  // the conflicts, and returns the result of the last complete survey. The more conflicts that has
  // read, the longer it is reused. The result is valid until the next call.
  const Findings& findings(const Index& index, FolderId folder, std::size_t limit, Now now);

 private:
  // The state of the survey that is under way.
  struct Pass {
    Findings found{};
    // The last conflict that has been read, and the counts of its path.
    std::string path{};
    Dot loser{};
    std::size_t open = 0, old = 0;
  };
  void end_path(const Index& index, FolderId folder, std::size_t limit);

  Pass pass_;
  Findings findings_;
  std::uint64_t next_survey_ms_ = 0;
};

// Returns what `status` says about a `repeated` path in the folder whose absolute path is `root`.
std::string repeated_conflicts_text(const std::string& folder, const std::string& root,
                                    const std::string& path);

}  // namespace syncline
