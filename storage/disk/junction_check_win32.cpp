#include "storage/disk/junction_check_win32.h"

#include <winioctl.h>

namespace syncline::win32 {
namespace {

// The directory is never removed, because ASP.NET would restart the site.
constexpr std::string_view kJunction = ".syncline/junction", kBait = ".syncline/junction-bait",
                           kIntended = ".syncline/junction/escaped", kEscaped = ".syncline/escaped";

// REPARSE_DATA_BUFFER of a junction. The names in `text` end with a zero, which is not counted.
struct JunctionData {
  ULONG tag = IO_REPARSE_TAG_MOUNT_POINT;
  USHORT data_bytes = 0, reserved = 0;
  USHORT target_at = 0, target_bytes = 0, label_at = 0, label_bytes = 0;
  wchar_t text[4096] = {};
};
constexpr DWORD kJunctionHeaderBytes = offsetof(JunctionData, target_at);

// The next two functions return a Win32 error, or 0.
DWORD control_junction(const NtFile& directory, DWORD code, JunctionData data = {}) {
  DWORD returned = 0;
  const BOOL done =
      ::DeviceIoControl(directory.get(), code, &data, kJunctionHeaderBytes + data.data_bytes,
                        nullptr, 0, &returned, nullptr);
  return done ? 0 : ::GetLastError();
}

DWORD make_junction(const NtFile& directory, const NtFile& target) {
  JunctionData data;
  constexpr DWORD capacity = std::size(data.text) - 1;
  const DWORD units =
      ::GetFinalPathNameByHandleW(target.get(), data.text, capacity, VOLUME_NAME_NT);
  if (units == 0 && is_wine()) return ERROR_NOT_SUPPORTED;  // its drive Z: has no device
  if (units == 0) return ::GetLastError();
  if (units >= capacity) return ERROR_FILENAME_EXCED_RANGE;
  data.target_bytes = static_cast<USHORT>(units * sizeof(wchar_t));
  data.label_at = static_cast<USHORT>(data.target_bytes + sizeof(wchar_t));
  data.data_bytes = static_cast<USHORT>(offsetof(JunctionData, text) - kJunctionHeaderBytes +
                                        data.label_at + sizeof(wchar_t));
  return control_junction(directory, FSCTL_SET_REPARSE_POINT, data);
}

// Leaves `directory` a junction to .syncline.
Status rename_into_junction(Resolver& paths, const NtFile& directory, const NtFile& bait) {
  const auto parent = paths.open_parent(kIntended), outside = paths.open_parent(kEscaped);
  if (!parent || !outside) return std::unexpected((parent ? outside : parent).error());
  // Where the volume has no junctions, the rename is an ordinary one.
  const DWORD error = make_junction(directory, *outside);
  if (error != 0 && error != ERROR_NOT_SUPPORTED && error != ERROR_INVALID_FUNCTION)
    return os_error(error, "make the junction", kJunction);
  const Status renamed =
      bait.give_name(NtFile::Naming::rename, parent->get(), last_name(kIntended), kIntended);
  if (!renamed && renamed.error().code == Error::Code::full) return renamed;
  const auto escaped = paths.open(kEscaped);
  if (escaped)
    return fail(Error::Code::refused,
                "a junction can lead a rename out of the folder on this disk, so Syncline writes "
                "nothing there; please send us the output of `syncline doctor`");
  if (escaped.error().code != Error::Code::not_found) return std::unexpected(escaped.error());
  return {};
}

}  // namespace

Status check_junctions(Resolver& paths) {
  const auto directory =
      paths.create(kJunction, {.access = FILE_GENERIC_WRITE,
                               .options = FILE_DIRECTORY_FILE | FILE_OPEN_REPARSE_POINT,
                               .disposition = FILE_OPEN_IF});
  if (!directory) return std::unexpected(directory.error());
  control_junction(*directory, FSCTL_DELETE_REPARSE_POINT);  // a crash may have left it
  const auto bait = paths.create(kBait, {.access = DELETE | FILE_WRITE_ATTRIBUTES,
                                         .options = FILE_NON_DIRECTORY_FILE,
                                         .disposition = FILE_OPEN_IF});
  if (!bait) return std::unexpected(bait.error());
  const Status safe = rename_into_junction(paths, *directory, *bait);
  control_junction(*directory, FSCTL_DELETE_REPARSE_POINT);
  (void)bait->remove();
  return safe;
}

}  // namespace syncline::win32
