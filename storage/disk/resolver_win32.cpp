#include "storage/disk/resolver_win32.h"

#include <fmt/format.h>

#include "storage/win32/security_win32.h"

namespace syncline::win32 {
namespace {

constexpr OpenMode kAsParent{FILE_TRAVERSE | READ_CONTROL, FILE_DIRECTORY_FILE};
constexpr int kOpenAttempts = 3;

// Must be asked before any call: "a:b" would open a stream of "a", and "a\b" a file in "a".
std::string path_problem(std::string_view path) {
  for (; !path.empty(); path = parent_path(path)) {
    if (std::string problem = windows_name_problem(last_name(path)); !problem.empty())
      return problem;
  }
  return "";
}

}  // namespace

bool is_in_own_directory(std::string_view path) {
  return path.starts_with(kOwnDirectory) && path.substr(kOwnDirectory.size()).starts_with('/');
}

Result<std::shared_ptr<Resolver>> Resolver::open_root(const std::string& root) {
  auto handle = open_path(root, FILE_TRAVERSE | FILE_READ_ATTRIBUTES);
  if (!handle) return std::unexpected(handle.error());
  NtFile directory(*std::move(handle), root);
  if (directory.stat().value_or(FileStat{}).type != FileType::directory)
    return os_error(ERROR_DIRECTORY, "open the folder", root);
  auto real = directory.real_path();
  if (!real) return std::unexpected(real.error());
  return std::make_shared<Resolver>(std::move(directory), *std::move(real) + '/');
}

Result<NtFile> Resolver::find(std::string& path, const OpenMode& mode, NtFile::Oplock oplock) {
  if (!path_problem(path).empty()) return os_error(ERROR_FILE_NOT_FOUND, "open", path);
  if (is_wine()) oplock = NtFile::Oplock::none;  // it has none, and asking doubles the time
  // An application may replace the file between our two calls. That must not look like a deletion.
  for (int attempt = 1;; ++attempt) {
    auto file = NtFile::open(root_.get(), path, mode, oplock, path);
    if (!file || path.empty()) return file;
    const auto real = file->real_path();
    if (!real && real.error().code != Error::Code::not_found) return std::unexpected(real.error());
    const bool inside = real && real->starts_with(real_root_);
    if (inside && (attempt == kOpenAttempts || real->substr(real_root_.size()) == path)) {
      path = real->substr(real_root_.size());
      return file;
    }
    if (attempt == kOpenAttempts)
      return fail(Error::Code::busy, fmt::format("'{}' has left the folder", path));
  }
}

Result<NtFile> Resolver::open(std::string_view path, const OpenMode& mode, NtFile::Oplock oplock) {
  if (is_in_own_directory(path)) return open_own(path, mode);
  if (path == kRootPath) path = "";
  std::string real(path);
  auto file = find(real, mode, oplock);
  if (real != path) return os_error(ERROR_FILE_NOT_FOUND, "open", path);
  return file;
}

Result<NtFile> Resolver::reopen(std::string_view path, const OpenMode& mode) {
  if (is_in_own_directory(path) || path == kRootPath) return open(path, mode);
  const auto oplock = is_wine() ? NtFile::Oplock::none : NtFile::Oplock::if_possible;
  return NtFile::open(root_.get(), path, mode, oplock, path);
}

Result<NtFile> Resolver::open_parent(std::string_view path) {
  if (is_in_own_directory(path)) return open_own_for(path, parent_path(path), kAsParent);
  if (const std::string problem = path_problem(path); !problem.empty())
    return fail(Error::Code::unsupported, fmt::format("'{}': {}", path, problem));
  return open(parent_path(path), kAsParent, NtFile::Oplock::none);
}

Result<NtFile> Resolver::create(std::string_view path, const OpenMode& mode) {
  if (is_in_own_directory(path)) return open_own_for(path, path, mode);
  if (const Status free = check_spelling(path); !free) return std::unexpected(free.error());
  const auto parent = open_parent(path);
  if (!parent) return std::unexpected(parent.error());
  return NtFile::open(parent->get(), last_name(path), mode, NtFile::Oplock::none, path);
}

Status Resolver::check_spelling(std::string_view path) {
  for (std::string_view part = path; !part.empty(); part = parent_path(part)) {
    std::string real(part);
    if (find(real)) return real == part ? Status{} : case_twin_error(path, real);
  }
  return {};
}

// The application may rename .syncline and plant its own, but it cannot change the one we hold.
Result<std::shared_ptr<NtFile>> Resolver::own_directory() {
  const std::lock_guard lock(mutex_);
  if (own_) return own_;
  auto opened = open(kOwnDirectory, kAsParent, NtFile::Oplock::none);
  if (!opened) return std::unexpected(opened.error());
  if (!Security(opened->get()).is_private())
    return fail(Error::Code::refused,
                fmt::format("other users have access to '{}'; see \"Permissions\" in "
                            "cli/manual/windows.md for the commands that close it",
                            kOwnDirectory));
  return own_ = std::make_shared<NtFile>(*std::move(opened));
}

// Only a file that is being renamed out of .syncline can get in an application's way.
Result<NtFile> Resolver::open_own(std::string_view path, const OpenMode& mode) {
  const auto directory = own_directory();
  if (!directory) return std::unexpected(directory.error());
  const bool may_leave = (mode.access & DELETE) != 0 && !is_wine();
  return NtFile::open((*directory)->get(),
                      path.substr(std::min(path.size(), kOwnDirectory.size() + 1)), mode,
                      may_leave ? NtFile::Oplock::if_possible : NtFile::Oplock::none, path);
}

// A job that removes empty directories may have been here. The fixed ones are ".syncline/staging"
// and its like, and their subdirectories with names of up to two characters.
Result<NtFile> Resolver::open_own_for(std::string_view entry, std::string_view path,
                                      const OpenMode& mode) {
  auto file = open_own(path, mode);
  if (file || file.error().code != Error::Code::not_found || !remakes_) return file;
  const OpenMode make{.options = FILE_DIRECTORY_FILE, .disposition = FILE_OPEN_IF};
  const std::size_t first = entry.find('/', kOwnDirectory.size() + 1);
  if (first == entry.npos) return file;
  (void)open_own(entry.substr(0, first), make);
  if (const std::size_t second = entry.find('/', first + 1); second <= first + 3)
    (void)open_own(entry.substr(0, second), make);
  return open_own(path, mode);
}

void Resolver::close_own_directory() {
  const std::lock_guard lock(mutex_);
  own_.reset();
}

}  // namespace syncline::win32
