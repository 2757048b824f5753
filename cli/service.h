#pragma once
#include <string>

#include "protocol/error.h"

// The system service that runs the node of the default home. These functions block, and those that
// change something need an administrator's rights. Every error is one line with a cure.
namespace syncline {

// True if a service manager runs here, has our service, and `home` is that service's home.
bool service_manages(const std::string& home);

// Gives the service the capabilities to run a hook as another user, or takes them away, from its
// next start on. Does nothing if `home` is not the service's.
Status allow_service_hook(const std::string& home, bool has_hook);

// Starts or restarts the service, and has it start at boot. Returns when the node answers.
Status start_service();

}  // namespace syncline
