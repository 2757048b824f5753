#include "storage/kv/file.h"

#include "storage/win32/security_win32.h"

#include <fmt/format.h>
#include <winioctl.h>

#include <cerrno>

namespace syncline {
namespace {

// A handle has 32 significant bits.
int to_fd(win32::Handle handle) { return ::HandleToLong(handle.release()); }
HANDLE to_handle(int fd) { return ::LongToHandle(fd); }

void close_fd(int fd) {
  if (fd != -1) ::CloseHandle(to_handle(fd));
}

}  // namespace

// LMDB passes Win32 errors on.
bool is_no_space(int error_number) {
  return error_number == ENOSPC ||
         win32::os_error(error_number, "", "").error().code == Error::Code::full;
}

Result<DirectoryLock> DirectoryLock::take(const std::string& directory) {
  auto file = win32::open_path(directory + "/lock", GENERIC_WRITE, OPEN_ALWAYS);
  if (!file) return std::unexpected(file.error());
  if (::LockFile(file->get(), 0, 0, 1, 0)) return DirectoryLock(to_fd(*std::move(file)));
  return fail(Error::Code::refused, fmt::format("{} is in use by another process", directory));
}

DirectoryLock::DirectoryLock(DirectoryLock&& other) noexcept : fd_(std::exchange(other.fd_, -1)) {}
DirectoryLock::~DirectoryLock() { close_fd(fd_); }

Result<LogFile> LogFile::create(const std::string& path) {
  auto file = win32::open_path(path, GENERIC_WRITE, CREATE_ALWAYS);
  if (!file) return std::unexpected(file.error());
  return LogFile(to_fd(*std::move(file)));
}

LogFile::LogFile(LogFile&& other) noexcept : fd_(std::exchange(other.fd_, -1)) {}
LogFile& LogFile::operator=(LogFile&& other) noexcept {
  if (this != &other) close_fd(std::exchange(fd_, std::exchange(other.fd_, -1)));
  return *this;
}
LogFile::~LogFile() { close_fd(fd_); }

Status LogFile::write_at(std::uint64_t offset, BytesView data) {
  return win32::write_at(to_handle(fd_), offset, data, "the index's log");
}

// NTFS leaves no holes in a file that is not marked as sparse.
Status allocate_file(const std::string& path, std::uint64_t bytes) {
  auto file = LogFile::create(path);
  if (!file) return std::unexpected(file.error());
  return file->write_at(bytes - 1, "x");
}

Result<ReadFile> ReadFile::open(const std::string& path) {
  auto file = win32::open_path(path, GENERIC_READ);
  if (!file) return std::unexpected(file.error());
  return ReadFile(to_fd(*std::move(file)));
}

ReadFile::ReadFile(ReadFile&& other) noexcept : fd_(std::exchange(other.fd_, -1)) {}
ReadFile::~ReadFile() { close_fd(fd_); }

Result<std::size_t> ReadFile::read_at(std::uint64_t offset, char* into, std::size_t size) const {
  return win32::read_at(to_handle(fd_), offset, {into, size}, "the index");
}

Result<std::uint64_t> ReadFile::size() const {
  if (LARGE_INTEGER size; ::GetFileSizeEx(to_handle(fd_), &size)) return size.QuadPart;
  return win32::os_error(::GetLastError(), "look at", "the index");
}

Status make_private_directory(const std::string& path) {
  const std::wstring name = win32::widen_path(path);
  if (::CreateDirectoryW(name.c_str(), win32::private_security()) ||
      ::GetLastError() == ERROR_ALREADY_EXISTS)
    return {};
  return win32::os_error(::GetLastError(), "create", path);
}

Status prepare_mapped_file(const std::string& path) {
  const auto file = win32::open_path(path, GENERIC_READ | GENERIC_WRITE, OPEN_ALWAYS);
  if (!file) return std::unexpected(file.error());
  DWORD returned = 0;
  if (::DeviceIoControl(file->get(), FSCTL_SET_SPARSE, nullptr, 0, nullptr, 0, &returned, nullptr))
    return {};
  return win32::os_error(::GetLastError(), "make a sparse file of", path);
}

// Not every file system flushes directories. NTFS writes names to its journal in order, so the next
// flush of any file covers them as well.
Status sync_directory(const std::string& path) {
  if (const auto directory = win32::open_path(path, GENERIC_WRITE))
    ::FlushFileBuffers(directory->get());
  return {};
}

// A volatile key disappears at shutdown, so the time of its creation names this boot. Without the
// key, every start counts as a new boot, which is the safe side.
Bytes system_boot_id() {
  FILETIME created;
  ::GetSystemTimeAsFileTime(&created);
  HKEY key = nullptr;
  if (::RegCreateKeyExW(HKEY_LOCAL_MACHINE, L"SOFTWARE\\SynclineBoot", 0, nullptr,
                        REG_OPTION_VOLATILE, KEY_READ, nullptr, &key, nullptr) == ERROR_SUCCESS) {
    ::RegQueryInfoKeyW(key, nullptr, nullptr, nullptr, nullptr, nullptr, nullptr, nullptr, nullptr,
                       nullptr, nullptr, &created);
    ::RegCloseKey(key);
  }
  return fmt::format("{:08x}{:08x}", created.dwHighDateTime, created.dwLowDateTime);
}

// Windows trims the working set of a process by itself.
void release_mapped_file(const void*) {}

}  // namespace syncline
