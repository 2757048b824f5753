#pragma once
#include <string>

#include "protocol/control/control.h"

namespace syncline {

// Returns the text of `syncline members`.
std::string render_members(const MembersReply& reply);

}  // namespace syncline
