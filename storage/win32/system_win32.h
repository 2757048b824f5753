#pragma once
#include <winsock2.h>

#include <windows.h>

#include <cstdint>
#include <memory>
#include <span>
#include <string>

#include "protocol/error.h"

// Handles, strings and errors of Windows. Only for *_win32.cpp files. Thread-safe.
namespace syncline::win32 {

struct HandleCloser {
  void operator()(HANDLE handle) const { ::CloseHandle(handle); }
};
using Handle = std::unique_ptr<void, HandleCloser>;
// Takes the result of CreateFileW() and its kin. The Handle is null after a failure.
inline Handle own(HANDLE handle) {
  return Handle(handle == INVALID_HANDLE_VALUE ? nullptr : handle);
}
// Returns a manual-reset event that is not set.
inline Handle make_event() { return Handle(::CreateEventW(nullptr, TRUE, FALSE, nullptr)); }

inline constexpr DWORD kShareAll = FILE_SHARE_READ | FILE_SHARE_WRITE | FILE_SHARE_DELETE;
inline constexpr DWORD kPathUnitsMax = 32768;

// Convert between UTF-8 and UTF-16. Malformed input becomes U+FFFD.
std::wstring widen(std::string_view text);
std::string narrow(std::wstring_view text);
// The same for paths, which have '/' in UTF-8 and '\' in UTF-16.
std::wstring widen_path(std::string_view path);
std::string narrow_path(std::wstring_view path);

// Returns the system's text for a Win32 or Winsock error, on one line.
std::string error_text(DWORD error);
// Returns "cannot VERB 'PATH': TEXT" with the Error::Code that fits `error`.
std::unexpected<Error> os_error(DWORD error, std::string_view verb, std::string_view path);

// Opens a file or directory, shares it with everybody, and follows links. `disposition` is that of
// CreateFileW().
Result<Handle> open_path(const std::string& path, DWORD access, DWORD disposition = OPEN_EXISTING,
                         SECURITY_ATTRIBUTES* security = nullptr);
// Block, also on an overlapped handle. A read is short only at the end of the file. `path` is for
// the error message.
Result<std::size_t> read_at(HANDLE file, std::uint64_t offset, std::span<char> into,
                            std::string_view path);
Status write_at(HANDLE file, std::uint64_t offset, std::string_view data, std::string_view path);

// Returns the path of the program `name` in this program's directory.
std::wstring program_beside(std::wstring_view name);
// Quotes one argument of a command line, as CommandLineToArgvW() reads it.
std::wstring quote_argument(std::wstring_view argument);
bool is_wine();

}  // namespace syncline::win32
