#include <fmt/format.h>
#include <uv.h>

#include <filesystem>

#include "node/home/home_file.h"
#include "storage/win32/links_win32.h"
#include "storage/win32/security_win32.h"

namespace syncline {
namespace {

namespace fs = std::filesystem;

constexpr DWORD kLockedByte = 1 << 20;  // beyond the process id, which others want to read
constexpr int kRenameAttempts = 20;     // an antivirus program may have the new file open
constexpr DWORD kRenamePauseMs = 10;

Status write_new(const std::string& path, BytesView content) {
  const auto file = win32::open_path(path, GENERIC_WRITE, CREATE_NEW, win32::private_security());
  if (!file) return std::unexpected(file.error());
  if (const Status written = win32::write_at(file->get(), 0, content, path); !written)
    return written;
  if (::FlushFileBuffers(file->get())) return {};
  return win32::os_error(::GetLastError(), "sync", path);
}

// Every user can create directories and junctions in ProgramData. One handle answers both
// questions, or the entry could be swapped between them.
Status check_private_directory(const std::string& path) {
  const win32::Handle directory = win32::open_unfollowed(path);
  if (!directory) return win32::os_error(::GetLastError(), "open", path);
  if (win32::Security(directory.get()).is_private() && !win32::is_link(directory)) return {};
  return fail(Error::Code::refused, path +
                                        ": is a link, or others own it or may enter it; see "
                                        "\"Permissions\" in cli/manual/windows.md");
}

}  // namespace

Status write_private(const std::string& path, BytesView content) {
  const std::wstring target = win32::widen_path(path), fresh = target + L".tmp";
  ::DeleteFileW(fresh.c_str());
  Status done = write_new(path + ".tmp", content);
  constexpr DWORD flags = MOVEFILE_REPLACE_EXISTING | MOVEFILE_WRITE_THROUGH;
  for (int attempt = 1; done && !::MoveFileExW(fresh.c_str(), target.c_str(), flags); ++attempt) {
    if (attempt == kRenameAttempts) done = win32::os_error(::GetLastError(), "write", path);
    ::Sleep(kRenamePauseMs);
  }
  if (!done) ::DeleteFileW(fresh.c_str());
  return done;
}

Result<Bytes> read_private(const std::string& path, std::size_t limit) {
  const auto file = win32::open_path(path, GENERIC_READ);
  if (!file) return std::unexpected(file.error());
  if (!win32::Security(file->get()).is_private())
    return fail(
        Error::Code::refused,
        path + ": others may read or write it; see \"Permissions\" in cli/manual/windows.md");
  LARGE_INTEGER size;
  if (!::GetFileSizeEx(file->get(), &size)) return win32::os_error(::GetLastError(), "read", path);
  if (std::cmp_greater(size.QuadPart, limit))
    return fail(Error::Code::full, fmt::format("{}: longer than {} bytes", path, limit));
  Bytes content(size.QuadPart, '\0');
  const auto got = win32::read_at(file->get(), 0, content, path);
  if (!got) return std::unexpected(got.error());
  content.resize(*got);
  return content;
}

Status make_private_directory(const std::string& path, std::vector<std::string>& made) {
  if (!win32::is_administrator())  // only they may flush a volume
    return fail(Error::Code::refused, "Syncline needs more rights: run as administrator");
  std::error_code error;
  const fs::path directory = path;
  fs::path above;
  for (const fs::path& name : directory.parent_path())
    if (fs::create_directory(above /= name, error)) made.push_back(above.generic_string());
  // An empty directory is made anew: others may hold handles that no new ACL would take away.
  if (!check_private_directory(path) && !win32::is_link(win32::open_unfollowed(directory)))
    ::RemoveDirectoryW(directory.c_str());
  if (::CreateDirectoryW(directory.c_str(), win32::private_security())) {
    made.push_back(path);
    return {};
  }
  if (::GetLastError() != ERROR_ALREADY_EXISTS)
    return win32::os_error(::GetLastError(), "create", path);
  return check_private_directory(path);
}

Status check_writable_directory(const std::string& path) {
  std::error_code error;
  if (!fs::is_directory(path, error))
    return fail(Error::Code::refused, path + ": is not a directory");
  if (const Status plain = win32::check_no_foreign_link(path); !plain) return plain;
  if (win32::open_path(path, FILE_LIST_DIRECTORY | FILE_ADD_FILE | FILE_ADD_SUBDIRECTORY))
    return {};
  return fail(Error::Code::refused, path + ": not writable; run as administrator");
}

// std::filesystem follows no junction with this compiler, and keeps the case as it was typed.
bool is_readable_by_all(const std::string&) { return false; }

std::string real_path(const std::string& path) {
  uv_fs_t request;
  const bool found = uv_fs_realpath(nullptr, &request, path.c_str(), nullptr) == 0;
  const fs::path best = win32::widen(found ? static_cast<const char*>(request.ptr) : path);
  uv_fs_req_cleanup(&request);
  if (found || !best.has_relative_path()) return best.generic_string();
  return (real_path(best.parent_path().string()) / best.filename()).generic_string();
}

Result<std::string> trusted_real_path(const std::string& path) {
  return check_writable_directory(path).transform([&] { return real_path(path); });
}

Result<HomeLock> HomeLock::take(const std::string& home) {
  if (const Status closed = check_private_directory(home); !closed)
    return std::unexpected(closed.error());
  const std::string path = home + "/lock";
  auto file =
      win32::open_path(path, GENERIC_READ | GENERIC_WRITE, OPEN_ALWAYS, win32::private_security());
  if (!file) return std::unexpected(file.error());
  if (!::LockFile(file->get(), kLockedByte, 0, 1, 0)) {
    std::string pid(16, '\n');
    (void)win32::read_at(file->get(), 0, pid, path);
    return fail(
        Error::Code::busy,
        fmt::format("another synclined (pid {}) is already running with the state directory {}",
                    pid.substr(0, pid.find('\n')), home));
  }
  const Status written =
      win32::write_at(file->get(), 0, fmt::format("{}\n", ::GetCurrentProcessId()), path);
  if (!written) return std::unexpected(written.error());
  return HomeLock(reinterpret_cast<std::intptr_t>(file->release()));
}

void HomeLock::release() {
  if (handle_ != -1) ::CloseHandle(reinterpret_cast<HANDLE>(std::exchange(handle_, -1)));
}
HomeLock::HomeLock(HomeLock&& other) noexcept : handle_(std::exchange(other.handle_, -1)) {}
HomeLock& HomeLock::operator=(HomeLock&& other) noexcept {
  if (this != &other) {
    release();
    handle_ = std::exchange(other.handle_, -1);
  }
  return *this;
}
HomeLock::~HomeLock() { release(); }

std::string host_name() {
  wchar_t name[256];
  DWORD size = std::size(name);
  return ::GetComputerNameExW(ComputerNameDnsHostname, name, &size) ? win32::narrow(name) : "";
}

bool running_as_root() { return win32::is_administrator(); }
bool running_privileged() { return running_as_root(); }

std::vector<std::string> interface_addresses(bool ipv4, bool ipv6) {
  uv_interface_address_t* list = nullptr;
  int count = 0;
  if (uv_interface_addresses(&list, &count) != 0) return {};
  std::vector<std::string> found;
  for (const uv_interface_address_t& item : std::span(list, count)) {
    const auto* address = reinterpret_cast<const sockaddr*>(&item.address);
    char buffer[INET6_ADDRSTRLEN];
    if (item.is_internal || !(address->sa_family == AF_INET ? ipv4 : ipv6) ||
        uv_ip_name(address, buffer, sizeof buffer) != 0)
      continue;
    const std::string text = buffer;
    if (!text.starts_with("169.254.") && !text.starts_with("fe80:")) found.push_back(text);
  }
  uv_free_interface_addresses(list, count);
  return found;
}

}  // namespace syncline
