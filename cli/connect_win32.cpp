#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <filesystem>

#include "cli/service.h"
#include "cli/system.h"
#include "protocol/limits.h"
#include "protocol/text/text.h"
#include "storage/win32/security_win32.h"

namespace syncline {
namespace {

using Deadline = std::chrono::steady_clock::time_point;

DWORD ms_until(Deadline until) {
  const auto left = std::chrono::ceil<std::chrono::milliseconds>(until - Deadline::clock::now());
  return static_cast<DWORD>(std::clamp<std::int64_t>(left.count(), 0, INFINITE - 1));
}

std::unexpected<Error> not_running(const std::string& home) {
  std::error_code error;
  if (!std::filesystem::exists(home + "/cluster", error) && !error) return no_node(home);
  return fail(Error::Code::refused,
              fmt::format("Syncline is not running (no answer in {}); start it with: {}", home,
                          service_manages(home) ? "net start Syncline"
                                                : "syncline run --home " + shell_word(home)));
}

std::unexpected<Error> too_slow() {
  return fail(
      Error::Code::timed_out,
      "Syncline does not answer in time; see its log: Get-EventLog Application -Source Syncline");
}

Result<std::wstring> read_pipe_name(const std::string& home) {
  const std::string path = home + "/control.sock";
  const auto file = win32::open_path(path, GENERIC_READ);
  if (!file && file.error().code == Error::Code::not_found) return not_running(home);
  if (!file) return no_permission("cannot read " + path + ": run as administrator");
  std::string name(256, '\0');
  name.resize(win32::read_at(file->get(), 0, name, path).value_or(0));
  if (!win32::Security(file->get()).is_private()) return not_running(home);
  return win32::widen(name);
}

// After a crash of the node, any user can create a pipe of that name. Such a server may not act in
// our name, and is not believed.
Result<win32::Handle> open_pipe(const std::string& home, Deadline until) {
  const auto name = read_pipe_name(home);
  if (!name) return std::unexpected(name.error());
  constexpr DWORD flags = FILE_FLAG_OVERLAPPED | SECURITY_SQOS_PRESENT | SECURITY_IDENTIFICATION;
  while (const DWORD left_ms = ms_until(until)) {
    win32::Handle pipe = win32::own(::CreateFileW(name->c_str(), GENERIC_READ | GENERIC_WRITE, 0,
                                                  nullptr, OPEN_EXISTING, flags, nullptr));
    if (pipe && win32::Security(pipe.get()).has_trusted_owner()) return pipe;
    if (pipe || ::GetLastError() != ERROR_PIPE_BUSY) return not_running(home);
    ::WaitNamedPipeW(name->c_str(), left_ms);
  }
  return too_slow();
}

// `call` is ReadFile or WriteFile. Returns the number of bytes.
template <class Call>
Result<std::size_t> transfer(Call call, HANDLE pipe, std::span<char> bytes, Deadline until) {
  const win32::Handle done = win32::make_event();
  OVERLAPPED request{};
  request.hEvent = done.get();
  if (call(pipe, bytes.data(), static_cast<DWORD>(bytes.size()), nullptr, &request) ||
      ::GetLastError() == ERROR_IO_PENDING) {
    const bool late = ::WaitForSingleObject(done.get(), ms_until(until)) != WAIT_OBJECT_0;
    if (late) ::CancelIo(pipe);
    if (DWORD size = 0; ::GetOverlappedResult(pipe, &request, &size, TRUE)) return size;
    if (late) return too_slow();
  }
  return fail(Error::Code::io, "Syncline closed the connection; see: syncline doctor");
}

}  // namespace

Result<std::string> ask_node(const std::string& home, std::string line, std::uint64_t timeout_ms) {
  const Deadline until = Deadline::clock::now() + std::chrono::milliseconds(timeout_ms);
  const auto pipe = open_pipe(home, until);
  if (!pipe) return std::unexpected(pipe.error());
  line += '\n';
  if (const auto sent = transfer(::WriteFile, pipe->get(), line, until); !sent)
    return std::unexpected(sent.error());
  std::string answer;
  for (char piece[64 << 10]; answer.size() <= limits::control_reply_bytes;) {
    const auto size = transfer(::ReadFile, pipe->get(), piece, until);
    if (!size) return std::unexpected(size.error());
    const std::string_view got(piece, *size);
    answer += got.substr(0, got.find('\n'));
    if (got.find('\n') != got.npos) return answer;
  }
  return fail(Error::Code::full, "Syncline's answer is too long");
}

}  // namespace syncline
