#include "cli/system.h"

#include "storage/win32/security_win32.h"

#include <fcntl.h>
#include <io.h>
#include <process.h>

#include <csignal>
#include <cstdio>
#include <cstring>

namespace syncline {

bool user_is_root() { return win32::is_administrator(); }
bool user_is_privileged() { return user_is_root(); }

static bool is_console_stream(DWORD stream) {
  DWORD mode = 0;
  return ::GetConsoleMode(::GetStdHandle(stream), &mode);
}

bool writes_to_terminal() { return is_console_stream(STD_OUTPUT_HANDLE); }

std::size_t error_terminal_columns() {
  CONSOLE_SCREEN_BUFFER_INFO screen{};
  if (!::GetConsoleScreenBufferInfo(::GetStdHandle(STD_ERROR_HANDLE), &screen)) return 0;
  return static_cast<std::size_t>(screen.dwSize.X);
}

std::FILE* stream_for_questions() {
  if (!is_console_stream(STD_INPUT_HANDLE)) return nullptr;
  if (writes_to_terminal()) return stdout;
  return is_console_stream(STD_ERROR_HANDLE) ? stderr : nullptr;
}

bool writes_to_public_file() { return false; }
bool writes_to_file() { return ::GetFileType(::GetStdHandle(STD_OUTPUT_HANDLE)) == FILE_TYPE_DISK; }

Status prompt_for_secret_input(const char* prompt) {
  const HANDLE input = ::GetStdHandle(STD_INPUT_HANDLE);
  DWORD mode = 0, size = 0;
  if (!::GetConsoleMode(input, &mode)) return {};
  std::fputs(prompt, stderr);
  char line[4096];
  ::SetConsoleMode(input, mode & ~ENABLE_ECHO_INPUT);
  bool passed = ::ReadConsoleA(input, line, sizeof line, &size, nullptr);
  ::SetConsoleMode(input, mode);
  std::fputs("\n", stderr);
  int ends[2];
  passed = passed && ::_pipe(ends, sizeof line, _O_BINARY) == 0 &&
           ::_write(ends[1], line, size) >= 0 && ::_close(ends[1]) == 0 && ::_dup2(ends[0], 0) == 0;
  return passed ? Status{} : fail(Error::Code::io, "cannot read from the terminal");
}

std::string with_secret_input(const std::string& command, const std::string& secret) {
  return "echo " + secret + " | " + command;
}

namespace {

volatile std::sig_atomic_t interrupted = 0;

}  // namespace

void catch_interrupts() {
  for (const int number : {SIGINT, SIGTERM}) std::signal(number, [](int) { interrupted = 1; });
}
bool is_interrupted() { return interrupted != 0; }

// Windows has no exec. This process stays, leaves Ctrl-C to the child, and takes the child along if
// it is killed.
Error become_synclined(const std::vector<std::string>& arguments) {
  const win32::Handle job(::CreateJobObjectW(nullptr, nullptr));
  JOBOBJECT_EXTENDED_LIMIT_INFORMATION limits{};
  limits.BasicLimitInformation.LimitFlags = JOB_OBJECT_LIMIT_KILL_ON_JOB_CLOSE;
  ::SetInformationJobObject(job.get(), JobObjectExtendedLimitInformation, &limits, sizeof limits);
  ::SetConsoleCtrlHandler([](DWORD event) -> BOOL { return event == CTRL_C_EVENT; }, TRUE);

  const std::wstring program = win32::program_beside(L"synclined.exe");
  std::wstring command = win32::quote_argument(program);
  for (const std::string& word : arguments)
    command.append(L" ").append(win32::quote_argument(win32::widen(word)));
  const auto child = win32::own(
      reinterpret_cast<HANDLE>(::_wspawnl(_P_NOWAIT, program.c_str(), command.c_str(), nullptr)));
  if (!child)
    return {Error::Code::io,
            "cannot start " + win32::narrow(program) + ": " + std::strerror(errno)};
  ::AssignProcessToJobObject(job.get(), child.get());
  DWORD status = 1;
  ::WaitForSingleObject(child.get(), INFINITE);
  ::GetExitCodeProcess(child.get(), &status);
  std::exit(static_cast<int>(status));
}

}  // namespace syncline
