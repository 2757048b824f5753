#pragma once
#include "node/link/transport.h"

namespace syncline {

// Blocks until the socket is readable or the deadline has passed. May return early.
void wait_readable(int fd, Clock::time_point until);

}  // namespace syncline
