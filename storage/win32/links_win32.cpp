#include "storage/win32/links_win32.h"

#include "storage/win32/security_win32.h"

namespace syncline::win32 {

Handle open_unfollowed(const std::filesystem::path& path) {
  return own(::CreateFileW(path.c_str(), READ_CONTROL | FILE_READ_ATTRIBUTES, kShareAll, nullptr,
                           OPEN_EXISTING, FILE_FLAG_BACKUP_SEMANTICS | FILE_FLAG_OPEN_REPARSE_POINT,
                           nullptr));
}

bool is_link(const Handle& entry) {
  BY_HANDLE_FILE_INFORMATION info;
  return ::GetFileInformationByHandle(entry.get(), &info) &&
         (info.dwFileAttributes & FILE_ATTRIBUTE_REPARSE_POINT) != 0;
}

Status check_no_foreign_link(const std::filesystem::path& path) {
  for (std::filesystem::path part = path; part.has_relative_path(); part = part.parent_path()) {
    const Handle entry = open_unfollowed(part);
    if (is_link(entry) && !Security(entry.get()).has_trusted_owner())
      return fail(Error::Code::refused,
                  part.generic_string() +
                      ": is another user's link; check where it leads, and use that path");
  }
  return {};
}

}  // namespace syncline::win32
