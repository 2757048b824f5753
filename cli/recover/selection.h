#pragma once
#include "cli/recover/run_rewind.h"

namespace syncline {

// What one argument of `restore` stands for.
struct Selection {
  RewindRequest request;
  RewindReply trial;      // of a dry run
  std::string surplus{};  // why that may be more than the user meant, or ""
  std::string omitted{};  // a line about files that stay deleted, or ""
};

// Fills the selection's trial.
Status try_selection(const Context& context, Selection& selection);

// Finds out what `request` would bring back, and narrows a directory to what it held when it went.
// Changes nothing. Fails with Error::not_found if nothing would come back.
Result<Selection> select_for_restore(const Context& context, const RewindRequest& request);

}  // namespace syncline
