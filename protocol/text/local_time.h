#pragma once
#include <string>

#include "protocol/text/text.h"

// Commands show every time in the local time zone. The node and JSON use UTC, because their readers
// may be in another zone. These functions convert for display. They are not thread-safe.
namespace syncline {

// Returns "2026-05-04 10:42:07", for a time that is only read.
std::string local_time(WallTime time);
// Returns "2026-05-04T10:42:07.120+02:00" (RFC 3339), or "...Z" where the local time is UTC. Use it
// for a time that the user may paste into --at or --to. The offset keeps its meaning on another
// server, and in the hour that repeats when summer time ends.
std::string exact_local_time(WallTime time);

}  // namespace syncline
