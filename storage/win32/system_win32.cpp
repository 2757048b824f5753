#include "storage/win32/system_win32.h"

#include <fmt/format.h>

#include <algorithm>

namespace syncline::win32 {
namespace {

// The headers of mingw-w64 10 lack these.
constexpr DWORD kVirusFound = 225, kVirusDeleted = 226, kQuotaExceeded = 1295;

struct Meaning {
  DWORD error;
  Error::Code code;
  const char* advice;
  Error::Cause cause = Error::Cause::other;
};

// A file that an antivirus program withholds is an I/O error. It must not count as deleted.
constexpr Meaning kMeanings[] = {
    {ERROR_FILE_NOT_FOUND, Error::Code::not_found, ""},
    {ERROR_PATH_NOT_FOUND, Error::Code::not_found, ""},
    {ERROR_DIRECTORY, Error::Code::not_found, ""},
    {ERROR_FILE_EXISTS, Error::Code::exists, ""},
    {ERROR_ALREADY_EXISTS, Error::Code::exists, ""},
    {ERROR_DIR_NOT_EMPTY, Error::Code::exists, ""},
    {ERROR_SHARING_VIOLATION, Error::Code::busy, ""},
    {ERROR_LOCK_VIOLATION, Error::Code::busy, ""},
    {ERROR_USER_MAPPED_FILE, Error::Code::busy, ""},
    {ERROR_DISK_FULL, Error::Code::full, ": free some space"},
    {ERROR_HANDLE_DISK_FULL, Error::Code::full, ": free some space"},
    {kQuotaExceeded, Error::Code::full, ": raise the quota"},
    {ERROR_INVALID_NAME, Error::Code::unsupported, ""},
    {ERROR_FILENAME_EXCED_RANGE, Error::Code::unsupported, ": use a shorter name"},
    {ERROR_NOT_SUPPORTED, Error::Code::unsupported, ""},
    {ERROR_INVALID_FUNCTION, Error::Code::unsupported, ""},
    {ERROR_ACCESS_DENIED, Error::Code::io,
     ": run as administrator, and give SYSTEM full control of it", Error::Cause::permission},
    {ERROR_WRITE_PROTECT, Error::Code::io, "", Error::Cause::read_only},
    {ERROR_CRC, Error::Code::io, ": run chkdsk", Error::Cause::device},
    {ERROR_IO_DEVICE, Error::Code::io, ": see the system's event log", Error::Cause::device},
    {kVirusFound, Error::Code::io, ": see the log of the antivirus program"},
    {kVirusDeleted, Error::Code::io, ": see the log of the antivirus program"},
};

constexpr std::size_t kTransferBytesMax = 16 << 20;  // of one ReadFile() or WriteFile()

OVERLAPPED at_offset(std::uint64_t offset) {
  OVERLAPPED request{};
  request.Offset = static_cast<DWORD>(offset);
  request.OffsetHigh = static_cast<DWORD>(offset >> 32);
  return request;
}

bool await_pending(HANDLE file, OVERLAPPED& request, DWORD& bytes) {
  return ::GetLastError() == ERROR_IO_PENDING &&
         ::GetOverlappedResult(file, &request, &bytes, TRUE);
}

}  // namespace

std::wstring widen(std::string_view text) {
  std::wstring out(text.size(), L'\0');
  const int size = static_cast<int>(text.size());
  out.resize(::MultiByteToWideChar(CP_UTF8, 0, text.data(), size, out.data(), size));
  return out;
}

std::string narrow(std::wstring_view text) {
  std::string out(3 * text.size(), '\0');
  const int size = static_cast<int>(text.size());
  out.resize(
      ::WideCharToMultiByte(CP_UTF8, 0, text.data(), size, out.data(), 3 * size, nullptr, nullptr));
  return out;
}

std::wstring widen_path(std::string_view path) {
  std::wstring out = widen(path);
  std::ranges::replace(out, L'/', L'\\');
  return out;
}

std::string narrow_path(std::wstring_view path) {
  std::string out = narrow(path);
  std::ranges::replace(out, '\\', '/');
  return out;
}

std::string error_text(DWORD error) {
  constexpr DWORD flags =
      FORMAT_MESSAGE_FROM_SYSTEM | FORMAT_MESSAGE_IGNORE_INSERTS | FORMAT_MESSAGE_MAX_WIDTH_MASK;
  wchar_t buffer[512];
  const DWORD size = ::FormatMessageW(flags, nullptr, error, 0, buffer, std::size(buffer), nullptr);
  std::string text = narrow({buffer, size});
  text.erase(text.find_last_not_of(" .\r\n") + 1);
  return text.empty() ? fmt::format("error {}", error) : text;
}

std::unexpected<Error> os_error(DWORD error, std::string_view verb, std::string_view path) {
  const auto* found = std::ranges::find(kMeanings, error, &Meaning::error);
  const Meaning meaning =
      found != std::end(kMeanings) ? *found : Meaning{error, Error::Code::io, ""};
  // Most uploads meet these two errors once, and the system's text is slow to load.
  const std::string text = meaning.code == Error::Code::not_found ? "no such file or directory"
                           : error == ERROR_SHARING_VIOLATION     ? "another program has it open"
                                                                  : error_text(error);
  return fail(meaning.code, fmt::format("cannot {} '{}': {}{}", verb, path, text, meaning.advice),
              meaning.cause);
}

Result<Handle> open_path(const std::string& path, DWORD access, DWORD disposition,
                         SECURITY_ATTRIBUTES* security) {
  const std::wstring name = widen_path(path);
  Handle file = own(::CreateFileW(name.c_str(), access, kShareAll, security, disposition,
                                  FILE_FLAG_BACKUP_SEMANTICS, nullptr));
  if (!file) return os_error(::GetLastError(), "open", path);
  return file;
}

Result<std::size_t> read_at(HANDLE file, std::uint64_t offset, std::span<char> into,
                            std::string_view path) {
  std::size_t done = 0;
  for (DWORD got = 1; got > 0 && done < into.size(); done += got) {
    OVERLAPPED request = at_offset(offset + done);
    const auto size = static_cast<DWORD>(std::min(into.size() - done, kTransferBytesMax));
    if (::ReadFile(file, &into[done], size, &got, &request) || await_pending(file, request, got))
      continue;
    if (::GetLastError() == ERROR_HANDLE_EOF) break;
    return os_error(::GetLastError(), "read", path);
  }
  return done;
}

Status write_at(HANDLE file, std::uint64_t offset, std::string_view data, std::string_view path) {
  for (DWORD put = 0; !data.empty(); data.remove_prefix(put), offset += put) {
    OVERLAPPED request = at_offset(offset);
    const auto size = static_cast<DWORD>(std::min(data.size(), kTransferBytesMax));
    if (!::WriteFile(file, data.data(), size, &put, &request) && !await_pending(file, request, put))
      return os_error(::GetLastError(), "write", path);
  }
  return {};
}

std::wstring program_beside(std::wstring_view name) {
  std::wstring path(kPathUnitsMax, L'\0');
  path.resize(::GetModuleFileNameW(nullptr, path.data(), kPathUnitsMax));
  return path.erase(path.rfind(L'\\') + 1).append(name);
}

// Backslashes are special only in front of a quote.
std::wstring quote_argument(std::wstring_view argument) {
  std::wstring out = L"\"";
  std::size_t backslashes = 0;
  for (const wchar_t c : argument) {
    if (c == L'"') out.append(backslashes + 1, L'\\');
    backslashes = c == L'\\' ? backslashes + 1 : 0;
    out += c;
  }
  return out.append(backslashes, L'\\') + L'"';
}

bool is_wine() {
  static const bool wine = ::GetProcAddress(::GetModuleHandleW(L"ntdll.dll"), "wine_get_version");
  return wine;
}

}  // namespace syncline::win32
