#include "storage/win32/service_win32.h"

#include <fmt/format.h>

#include "protocol/text/text.h"
#include "storage/win32/system_win32.h"

namespace syncline::win32 {
namespace {

constexpr const wchar_t* kEventSourceKey =
    L"SYSTEM\\CurrentControlSet\\Services\\EventLog\\Application\\Syncline";
constexpr DWORD kStateChangeMs = 120'000, kStatePollMs = 50;

struct ServiceCloser {
  void operator()(SC_HANDLE handle) const { ::CloseServiceHandle(handle); }
};
using ServiceHandle = std::unique_ptr<std::remove_pointer_t<SC_HANDLE>, ServiceCloser>;

std::unexpected<Error> service_error(std::string_view verb) {
  const DWORD error = ::GetLastError();
  const char* advice = error == ERROR_ACCESS_DENIED            ? "; run as administrator"
                       : error == ERROR_SERVICE_DOES_NOT_EXIST ? "; run: synclined service install"
                                                               : "";
  return fail(error == ERROR_SERVICE_DOES_NOT_EXIST ? Error::Code::not_found : Error::Code::io,
              fmt::format("cannot {} the service Syncline: {}{}", verb, error_text(error), advice));
}

Result<ServiceHandle> open_service(DWORD access) {
  const ServiceHandle manager(::OpenSCManagerW(nullptr, nullptr, SC_MANAGER_CONNECT));
  ServiceHandle service(manager ? ::OpenServiceW(manager.get(), kServiceName, access) : nullptr);
  if (!service) return service_error("open");
  return service;
}

// Waits while the service is starting or stopping.
SERVICE_STATUS_PROCESS settled_status(SC_HANDLE service) {
  SERVICE_STATUS_PROCESS status{};
  for (DWORD waited = 0, size = 0; waited < kStateChangeMs; waited += kStatePollMs) {
    if (!::QueryServiceStatusEx(service, SC_STATUS_PROCESS_INFO, reinterpret_cast<BYTE*>(&status),
                                sizeof status, &size) ||
        status.dwCurrentState == SERVICE_RUNNING || status.dwCurrentState == SERVICE_STOPPED)
      break;
    ::Sleep(kStatePollMs);
  }
  return status;
}

bool reconfigure(SC_HANDLE service, DWORD start_type, const wchar_t* command) {
  return ::ChangeServiceConfigW(service, SERVICE_NO_CHANGE, start_type, SERVICE_NO_CHANGE, command,
                                nullptr, nullptr, nullptr, nullptr, nullptr, nullptr);
}

bool describe(SC_HANDLE service) {
  wchar_t text[] = L"Keeps the upload folders of a web farm in sync.";
  SERVICE_DESCRIPTIONW description{text};
  // Delays in milliseconds. The last action repeats, and the count is reset after an hour.
  SC_ACTION actions[] = {{SC_ACTION_RESTART, 1'000}, {SC_ACTION_RESTART, 10'000}};
  SERVICE_FAILURE_ACTIONSW recovery{3600, nullptr, nullptr, std::size(actions), actions};
  SERVICE_FAILURE_ACTIONS_FLAG also_after_error_exit{TRUE};
  SERVICE_PRESHUTDOWN_INFO time_to_flush{kStateChangeMs};
  return ::ChangeServiceConfig2W(service, SERVICE_CONFIG_PRESHUTDOWN_INFO, &time_to_flush) &&
         ::ChangeServiceConfig2W(service, SERVICE_CONFIG_DESCRIPTION, &description) &&
         ::ChangeServiceConfig2W(service, SERVICE_CONFIG_FAILURE_ACTIONS, &recovery) &&
         (is_wine() || ::ChangeServiceConfig2W(service, SERVICE_CONFIG_FAILURE_ACTIONS_FLAG,
                                               &also_after_error_exit));
}

// The Event Viewer takes the format of our events from the program's resources.
bool register_event_source(const std::wstring& program) {
  const auto bytes = static_cast<DWORD>((program.size() + 1) * sizeof(wchar_t));
  ::SetLastError(::RegSetKeyValueW(HKEY_LOCAL_MACHINE, kEventSourceKey, L"EventMessageFile",
                                   REG_EXPAND_SZ, program.c_str(), bytes));
  return ::GetLastError() == ERROR_SUCCESS;
}

}  // namespace

bool is_service_installed() { return open_service(SERVICE_QUERY_STATUS).has_value(); }

Status install_service() {
  const std::wstring program = program_beside(L"synclined.exe");
  // The home is named here, because a service has another environment than its installer.
  const std::wstring home = widen(*default_home(/*root=*/true, nullptr, nullptr));
  const std::wstring command = quote_argument(program) + L" service run " + quote_argument(home);
  const ServiceHandle manager(::OpenSCManagerW(nullptr, nullptr, SC_MANAGER_CREATE_SERVICE));
  if (!manager) return service_error("install");
  ServiceHandle service(::OpenServiceW(manager.get(), kServiceName, SERVICE_ALL_ACCESS));
  if (!service)
    service.reset(::CreateServiceW(manager.get(), kServiceName, kServiceName, SERVICE_ALL_ACCESS,
                                   SERVICE_WIN32_OWN_PROCESS, SERVICE_DEMAND_START,
                                   SERVICE_ERROR_NORMAL, command.c_str(), nullptr, nullptr, nullptr,
                                   nullptr, nullptr));
  if (!service || !reconfigure(service.get(), SERVICE_NO_CHANGE, command.c_str()) ||
      !describe(service.get()) || !register_event_source(program))
    return service_error("install");
  return {};
}

Status start_service() {
  const auto service = open_service(SERVICE_CHANGE_CONFIG | SERVICE_START | SERVICE_QUERY_STATUS);
  if (!service) return std::unexpected(service.error());
  if (!reconfigure(service->get(), SERVICE_AUTO_START, nullptr)) return service_error("enable");
  if (!::StartServiceW(service->get(), 0, nullptr) &&
      ::GetLastError() != ERROR_SERVICE_ALREADY_RUNNING)
    return service_error("start");
  if (settled_status(service->get()).dwCurrentState == SERVICE_RUNNING) return {};
  return fail(Error::Code::io,
              "the service Syncline did not start; see: Get-EventLog Application -Source Syncline");
}

Status stop_service() {
  const auto service = open_service(SERVICE_STOP | SERVICE_QUERY_STATUS);
  if (!service && service.error().code == Error::Code::not_found) return {};
  if (!service) return std::unexpected(service.error());
  const SERVICE_STATUS_PROCESS before = settled_status(service->get());
  if (before.dwCurrentState == SERVICE_STOPPED) return {};
  const Handle process(::OpenProcess(SYNCHRONIZE, FALSE, before.dwProcessId));
  SERVICE_STATUS ignored;
  if (!::ControlService(service->get(), SERVICE_CONTROL_STOP, &ignored))
    return service_error("stop");
  if (process) ::WaitForSingleObject(process.get(), kStateChangeMs);
  if (settled_status(service->get()).dwCurrentState == SERVICE_STOPPED) return {};
  return fail(Error::Code::timed_out, "the service Syncline does not stop; end synclined.exe");
}

Status remove_service() {
  if (const Status stopped = stop_service(); !stopped || !is_service_installed()) return stopped;
  const auto service = open_service(DELETE);
  if (!service) return std::unexpected(service.error());
  if (!::DeleteService(service->get())) return service_error("remove");
  ::RegDeleteKeyW(HKEY_LOCAL_MACHINE, kEventSourceKey);
  return {};
}

}  // namespace syncline::win32
