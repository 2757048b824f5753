#pragma once

namespace syncline {

// Tells systemd that the node is serving (Type=notify). Does nothing without a service manager.
void notify_ready();

}  // namespace syncline
