#pragma once
#include <string>

#include "protocol/control/control.h"

namespace syncline {

// True if the server that has answered has left the cluster or was evicted. Such a server has no
// connections, and its status lists no other servers.
bool is_former_member(const MembersReply& reply);

// Says on standard error that a former member must get no requests. Its failing health check does
// not ensure that, because nginx has no health checks, and the other load balancers fall back to
// it.
void warn_of_balancer(const std::string& server);

// Returns the text of `syncline members`.
std::string render_members(const MembersReply& reply);

}  // namespace syncline
