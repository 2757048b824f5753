#include "storage/win32/service_win32.h"

#include "cli/service.h"
#include "protocol/text/text.h"

namespace syncline {

bool service_manages(const std::string& home) {
  return home == default_home(/*root=*/true, nullptr, nullptr) && win32::is_service_installed();
}

// The service has all rights on Windows.
Status allow_service_hook(const std::string&, bool) { return {}; }

Status start_service() { return win32::stop_service().and_then(win32::start_service); }

}  // namespace syncline
