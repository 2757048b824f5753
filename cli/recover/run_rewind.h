#pragma once
#include "cli/typed_paths.h"
#include "protocol/control/control.h"

// What the commands share that bring files back.

namespace syncline {

inline constexpr const char* kFolderHelp = "the folder that the path is in";
inline constexpr const char* kPatternHelp = "a path, or a pattern like '*.jpg'";
inline constexpr const char* kDryRunHelp = "show what would happen, but change nothing";

struct RewindOptions {
  RewindRequest request;
  bool yes = false;               // else the user must confirm the plan, if the node says so
  bool dry_run_can_fail = false;  // --dry-run exits with 1 if a file could not be restored
};

// Shows the node's plan, has it confirmed, and prints the node's verdict. Returns the exit status.
int run_rewind(const Context& context, RewindOptions options);

}  // namespace syncline
