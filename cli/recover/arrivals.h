#pragma once
#include <string>
#include <vector>

#include "cli/command.h"
#include "protocol/control/history.h"
#include "protocol/error.h"

namespace syncline {

// Waits until the servers have written the latest version of each of `paths` (relative to the
// folder) to their disks. Returns a line for each server where that has not happened, with the
// first such path and the reason. It waits for as long as a transfer advances, but not for a server
// that is down, paused or out of space. Servers that have declined the folder do not count, nor do
// those named in `skipped`. Fails if the node does not answer.
Result<std::vector<RewindReply::Line>> await_arrivals(const Context& context,
                                                      const std::string& folder,
                                                      const std::vector<std::string>& paths,
                                                      const std::vector<std::string>& skipped = {});

}  // namespace syncline
