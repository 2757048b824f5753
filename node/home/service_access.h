#pragma once
#include <string>

namespace syncline {

// For `init` and `join`: lets the sandboxed systemd service write to `folder` (canonical). Writes a
// drop-in if `home` is the service's and the unit does not allow the folder already. Returns one
// line for the administrator, or "" if there is nothing to say.
std::string grant_service_access(const std::string& home, const std::string& folder);

}  // namespace syncline
