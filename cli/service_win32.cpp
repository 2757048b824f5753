#include "storage/win32/service_win32.h"

#include "cli/service.h"
#include "protocol/control/text.h"

namespace syncline {

bool service_manages(const std::string& home) {
  return home == default_home(/*root=*/true, nullptr, nullptr) && win32::is_service_installed();
}

// The service has no sandbox on Windows.
Status allow_service_folders(const std::string&, const std::vector<std::string>&) { return {}; }
Status allow_service_hook(const std::string&, const std::string&) { return {}; }
bool is_sandbox_refusal(const std::string&, const Error&) { return false; }

Status start_service() { return win32::stop_service().and_then(win32::start_service); }

}  // namespace syncline
