#pragma once
#include "cli/recover/selection.h"

namespace syncline {

// Describes deletions by when and where they were made. Both times are included.
struct DeletionFilter {
  WallTime from{}, until{};  // an `until` of 0 has no end
  std::string server{};      // "" stands for any
};

// Returns what brings back the files of `request.path` that such a deletion has removed, and that
// are still missing. It changes no existing file, and undoes no deletion of another file. Changes
// nothing itself. Fails with Error::not_found if nothing would come back.
Result<std::vector<Selection>> select_deletions(const Context& context,
                                                const RewindRequest& request,
                                                const DeletionFilter& filter);

}  // namespace syncline
