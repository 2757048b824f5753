#pragma once

namespace syncline {

// The value of `what` in a line of RewindReply::changes that counts as `restored`. `syncline
// restore` adds up replies by this value, also those of an older daemon. So it is part of
// the control protocol, and not a message that may be reworded.
inline constexpr const char* kChangeRestored = "back";

}  // namespace syncline
