#pragma once
#include <string>

#include "protocol/control/control.h"

namespace syncline {

// True if the server that has answered has left the cluster or was evicted. Such a server has no
// connections, and its status lists no other servers.
bool is_former_member(const MembersReply& reply);

// Returns the text of `syncline members`.
std::string render_members(const MembersReply& reply);

}  // namespace syncline
