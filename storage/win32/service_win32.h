#pragma once
#include "protocol/error.h"

// Manages the Windows service that runs `synclined.exe service run` as SYSTEM, with the default
// home. These functions block. All but is_service_installed() need an administrator.
namespace syncline::win32 {

inline constexpr const wchar_t* kServiceName = L"Syncline";  // also the source in the event log

bool is_service_installed();
// Registers the synclined.exe beside this program, or points the service to it. Windows restarts
// the service after a failure. Starts nothing.
Status install_service();
// Has the service start at boot, and starts it now. Returns when the node serves.
Status start_service();
// Returns when the process has ended. Succeeds if the service is stopped or not installed.
Status stop_service();
// Stops and unregisters the service. The home and the folders stay.
Status remove_service();

}  // namespace syncline::win32
