#pragma once
#include <string>

#include "cli/command.h"
#include "cli/status/doctor/diagnostic.h"
#include "protocol/error.h"

namespace syncline {

// The options of `syncline doctor`.
struct RunDoctor {
  std::string folder;  // absolute: examine only this directory, without a node
  std::string user;    // the site's; empty: find out
  bool report = false;
};

// Runs every check that applies. A node that does not answer gives a diagnostic. Fails if there is
// no node to examine, or if `options.folder` cannot be tried. Blocks for about a second per folder.
Result<Diagnostics> examine(const Context& context, const RunDoctor& options);

}  // namespace syncline
