#include "node/loop/service_manager.h"

#include "storage/win32/service_win32.h"
#include "storage/win32/system_win32.h"

#include <spdlog/sinks/base_sink.h>
#include <spdlog/spdlog.h>

#include <cstdio>
#include <mutex>

#include "node/loop/log.h"
#include "protocol/text/text.h"

namespace syncline {
namespace {

constexpr DWORD kEventId = 1;              // see scripts/windows/resources.rc
constexpr DWORD kPendingHintMs = 120'000;  // a large index is checked at the start

// The callbacks of Windows take no context, and a process is one service.
struct {
  int (*run_node)(const char*) = nullptr;
  const char* home = nullptr;
  SERVICE_STATUS_HANDLE status = nullptr;
  std::mutex mutex;  // protects `stop`
  std::function<void()> stop;
} this_service;

class EventLogSink final : public spdlog::sinks::base_sink<std::mutex> {
  void sink_it_(const spdlog::details::log_msg& message) override {
    const std::wstring line =
        win32::widen(printable({message.payload.data(), message.payload.size()}));
    const wchar_t* strings[] = {line.c_str()};
    const WORD type = message.level > spdlog::level::warn    ? EVENTLOG_ERROR_TYPE
                      : message.level == spdlog::level::warn ? EVENTLOG_WARNING_TYPE
                                                             : EVENTLOG_INFORMATION_TYPE;
    ::ReportEventW(source_, type, 0, kEventId, nullptr, 1, 0, strings, nullptr);
  }
  void flush_() override {}

  const HANDLE source_ = ::RegisterEventSourceW(nullptr, win32::kServiceName);
};

void report_state(DWORD state, int exit_status = 0) {
  if (!this_service.status) return;
  SERVICE_STATUS status{};
  status.dwServiceType = SERVICE_WIN32_OWN_PROCESS;
  status.dwCurrentState = state;
  status.dwWin32ExitCode = exit_status == 0 ? NO_ERROR : ERROR_SERVICE_SPECIFIC_ERROR;
  status.dwServiceSpecificExitCode = exit_status;
  if (state == SERVICE_RUNNING)
    status.dwControlsAccepted = SERVICE_ACCEPT_STOP | SERVICE_ACCEPT_PRESHUTDOWN;
  else if (state != SERVICE_STOPPED)
    status.dwWaitHint = kPendingHintMs;
  ::SetServiceStatus(this_service.status, &status);
}

DWORD WINAPI on_control(DWORD control, DWORD, void*, void*) {
  if (control != SERVICE_CONTROL_STOP && control != SERVICE_CONTROL_PRESHUTDOWN)
    return control == SERVICE_CONTROL_INTERROGATE ? NO_ERROR : ERROR_CALL_NOT_IMPLEMENTED;
  const std::lock_guard lock(this_service.mutex);
  if (!this_service.stop) return NO_ERROR;
  report_state(SERVICE_STOP_PENDING);
  this_service.stop();
  return NO_ERROR;
}

void WINAPI service_main(DWORD, wchar_t**) {
  this_service.status = ::RegisterServiceCtrlHandlerExW(win32::kServiceName, on_control, nullptr);
  report_state(SERVICE_START_PENDING);
  // A service has no standard streams, and a hook inherits them.
  for (std::FILE* stream : {stdin, stdout, stderr}) std::freopen("NUL", "r+", stream);
  spdlog::default_logger()->sinks() = {std::make_shared<EventLogSink>()};
  report_state(SERVICE_STOPPED, this_service.run_node(this_service.home));
}

Status serve() {
  const SERVICE_TABLE_ENTRYW table[] = {{const_cast<wchar_t*>(win32::kServiceName), service_main},
                                        {}};
  if (::StartServiceCtrlDispatcherW(table)) return {};
  return fail(Error::Code::refused, "only Windows runs this command; use: synclined service start");
}

}  // namespace

void notify_ready() { report_state(SERVICE_RUNNING); }

void notify_failure(const std::string& message) {
  if (this_service.status) return spdlog::error("{}", message);
  append_to_log([message] { std::fprintf(stderr, "synclined: %s\n", message.c_str()); });
}

void on_service_stop(std::function<void()> stop) {
  const std::lock_guard lock(this_service.mutex);
  this_service.stop = std::move(stop);
}

std::optional<int> run_service_command(int argc, char** argv, int (*run_node)(const char*)) {
  if (argc < 2 || argv[1] != std::string_view("service")) return std::nullopt;
  this_service.run_node = run_node;
  this_service.home = argv[argc - 1];
  const std::pair<std::string_view, Status (*)()> commands[] = {{"install", win32::install_service},
                                                                {"start", win32::start_service},
                                                                {"stop", win32::stop_service},
                                                                {"remove", win32::remove_service},
                                                                {"run", serve}};
  for (const auto& [name, command] : commands) {
    if (argc != (command == serve ? 4 : 3) || name != argv[2]) continue;
    const Status done = command();
    if (!done) notify_failure(done.error().message);
    return done ? 0 : 1;
  }
  notify_failure("use: synclined service install|start|stop|remove");
  return 2;
}

}  // namespace syncline
