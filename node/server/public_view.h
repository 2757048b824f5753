#pragma once
#include "protocol/control/control.h"

namespace syncline {

// A reason for being unhealthy that names no path, so that a balancer's log may show it.
inline constexpr const char* kNoSpaceForIndex = "no space left for the index";

// Returns what a caller without the HTTP token may see of the node's answer. Every local user can
// be that caller, and must not learn the names of files in directories that they cannot list.
//
// A name can be any word, so it cannot be filtered out of a message. Instead, each message that
// could name a file is replaced with a fixed text, including those that peers have sent. A kind of
// reply that this function does not know becomes Error::refused. Thread-safe.
Result<ControlReply> public_view(Result<ControlReply> answer);

}  // namespace syncline
