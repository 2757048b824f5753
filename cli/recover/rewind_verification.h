#pragma once
#include "cli/command.h"
#include "protocol/control/control.h"

// Finds what a finished rewind cannot vouch for, and adds it to the unverified paths of its reply.

namespace syncline {

// Adds the files whose past no server knows. `request` has led to `reply`. Blocks.
Status report_unknown_past(const Context& context, const RewindRequest& request,
                           RewindReply& reply);
// Waits until the other servers have followed the rewind, or get no further. Then adds what they
// report.
Status report_unverified_servers(const Context& context, RewindReply& reply);

// The same for a restore. If the reply lists all its files, the servers are asked about just those,
// so that trouble with other files does not count.
Status report_missing_files(const Context& context, RewindReply& reply);

}  // namespace syncline
