#pragma once

namespace syncline {

// The value of `what` in a line of RewindReply::changes that counts as `restored`. Programs go by
// this value, so it is part of the control protocol, and not a message that may be reworded.
inline constexpr const char* kChangeRestored = "back";

}  // namespace syncline
