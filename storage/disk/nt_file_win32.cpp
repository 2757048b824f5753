#include "storage/disk/nt_file_win32.h"

#include <fmt/format.h>
#include <winioctl.h>

#include <algorithm>
#include <cstring>

#include "storage/win32/security_win32.h"

// The headers of mingw-w64 10 have this function, and the constants below, only for drivers.
extern "C" {
NTSTATUS NTAPI NtQueryDirectoryFile(HANDLE, HANDLE, void*, void*, IO_STATUS_BLOCK*, void*, ULONG,
                                    FILE_INFORMATION_CLASS, BOOLEAN, UNICODE_STRING*, BOOLEAN);
}

namespace syncline::win32 {
namespace {

constexpr ULONG kDontReparse = 0x1000, kRequireOplock = 0x10000;
constexpr int kRenameInformationEx = 65, kDispositionInformationEx = 64;
constexpr auto kProcessIdsInformation = static_cast<FILE_INFORMATION_CLASS>(47);
constexpr ULONG kPosixReplace = 0x43, kPosixDelete = 0x13;  // both ignore the read-only attribute

constexpr NTSTATUS nt(std::uint32_t code) { return static_cast<NTSTATUS>(code); }
constexpr NTSTATUS kBufferOverflow = nt(0x80000005), kNoMoreFiles = nt(0x80000006),
                   kNotImplemented = nt(0xc0000002), kInvalidClass = nt(0xc0000003),
                   kInvalidParameter = nt(0xc000000d), kNoSuchFile = nt(0xc000000f),
                   kAccessDenied = nt(0xc0000022), kDeletePending = nt(0xc0000056),
                   kIsDirectory = nt(0xc00000ba), kNotSupported = nt(0xc00000bb),
                   kOplockNotGranted = nt(0xc00000e2), kCannotDelete = nt(0xc0000121),
                   kFileDeleted = nt(0xc0000123), kReparsePoint = nt(0xc000050b),
                   kCannotBreakOplock = nt(0xc0000909), kOplockIsBreaking = nt(0x108);

constexpr std::int64_t kUnixEpochTicks = 116'444'736'000'000'000, kTickNs = 100;

bool is_unknown_call(NTSTATUS status) {
  return status == kNotImplemented || status == kInvalidClass || status == kInvalidParameter ||
         status == kNotSupported;
}

template <class Info>
NTSTATUS query_info(HANDLE file, FILE_INFORMATION_CLASS kind, Info& info) {
  IO_STATUS_BLOCK io;
  return ::NtQueryInformationFile(file, &io, &info, sizeof info, kind);
}

template <class Info>
NTSTATUS set_info(HANDLE file, int kind, Info info) {
  IO_STATUS_BLOCK io;
  return ::NtSetInformationFile(file, &io, &info, sizeof info,
                                static_cast<FILE_INFORMATION_CLASS>(kind));
}

NTSTATUS create_file(HANDLE& file, HANDLE directory, std::wstring& name, const OpenMode& mode,
                     ULONG more_options) {
  const auto bytes = static_cast<USHORT>(name.size() * sizeof(wchar_t));
  UNICODE_STRING text{bytes, bytes, name.data()};
  OBJECT_ATTRIBUTES object;
  InitializeObjectAttributes(&object, &text, OBJ_CASE_INSENSITIVE | kDontReparse, directory,
                             nullptr);
  if (mode.hidden_and_private) object.SecurityDescriptor = private_security()->lpSecurityDescriptor;
  IO_STATUS_BLOCK io;
  return ::NtCreateFile(&file, mode.access | FILE_READ_ATTRIBUTES | SYNCHRONIZE, &object, &io,
                        nullptr, mode.hidden_and_private ? FILE_ATTRIBUTE_HIDDEN : 0, mode.share,
                        mode.disposition, mode.options | more_options, nullptr, 0);
}

// Deduplicated and compressed files are reparse points too, but they stand for no other name.
FileType type_of(ULONG attributes, ULONG reparse_tag) {
  if ((attributes & FILE_ATTRIBUTE_REPARSE_POINT) != 0 && IsReparseTagNameSurrogate(reparse_tag))
    return FileType::symlink;
  return (attributes & FILE_ATTRIBUTE_DIRECTORY) != 0 ? FileType::directory : FileType::file;
}

}  // namespace

std::int64_t to_unix_ns(std::int64_t ticks) {
  constexpr std::int64_t range = INT64_MAX / kTickNs;
  return (std::clamp(ticks, kUnixEpochTicks - range, kUnixEpochTicks + range) - kUnixEpochTicks) *
         kTickNs;
}

std::unexpected<Error> nt_error(NTSTATUS status, std::string_view verb, std::string_view path) {
  // Like a mount on Linux: the files behind a junction must not count as deleted.
  if (status == kReparsePoint)
    return fail(Error::Code::unsupported,
                fmt::format("cannot {} '{}': links and junctions are not followed", verb, path));
  // Win32 calls all three "access denied". A pending deletion can still be withdrawn.
  if (status == kDeletePending) return os_error(ERROR_SHARING_VIOLATION, verb, path);
  if (status == kFileDeleted) return os_error(ERROR_FILE_NOT_FOUND, verb, path);
  if (status == kIsDirectory) return os_error(ERROR_ALREADY_EXISTS, verb, path);
  return os_error(::RtlNtStatusToDosError(status), verb, path);
}

// The kernel writes to this memory until the request has completed.
struct NtFile::PendingOplock {
  ~PendingOplock() {
    if (granted) ::WaitForSingleObject(completed.get(), INFINITE);
  }
  Handle completed = make_event();
  OVERLAPPED request{};
  REQUEST_OPLOCK_OUTPUT_BUFFER answer{};
  bool granted = false;
};

bool NtFile::request_oplock() {
  REQUEST_OPLOCK_INPUT_BUFFER wish{REQUEST_OPLOCK_CURRENT_VERSION, sizeof wish,
                                   OPLOCK_LEVEL_CACHE_READ | OPLOCK_LEVEL_CACHE_HANDLE,
                                   REQUEST_OPLOCK_INPUT_FLAG_REQUEST};
  auto oplock = std::make_shared<PendingOplock>();
  oplock->request.hEvent = oplock->completed.get();
  oplock->granted =
      oplock->completed &&
      !::DeviceIoControl(get(), FSCTL_REQUEST_OPLOCK, &wish, sizeof wish, &oplock->answer,
                         sizeof oplock->answer, nullptr, &oplock->request) &&
      ::GetLastError() == ERROR_IO_PENDING;
  if (oplock->granted) oplock_ = std::move(oplock);
  return has_oplock();
}

bool NtFile::is_wanted() const {
  return oplock_ && ::WaitForSingleObject(oplock_->completed.get(), 0) == WAIT_OBJECT_0;
}

Result<NtFile> NtFile::open(HANDLE directory, std::string_view name, const OpenMode& mode,
                            Oplock oplock, std::string_view path) {
  std::wstring wide = widen_path(name);
  if (wide.size() >= kPathUnitsMax) return os_error(ERROR_FILENAME_EXCED_RANGE, "open", path);
  HANDLE handle = nullptr;
  if (oplock == Oplock::if_possible) {
    // With this option no other open can come between ours and the oplock.
    const NTSTATUS status = create_file(handle, directory, wide, mode, kRequireOplock);
    if (NT_SUCCESS(status)) {
      if (NtFile file(Handle(handle), path); file.request_oplock()) return file;
    } else if (status != kCannotBreakOplock && status != kOplockNotGranted &&
               !is_unknown_call(status)) {
      return nt_error(status, "open", path);
    }
  }
  // The holder of another oplock may never answer, so we do not wait for that.
  const ULONG no_wait = (mode.options & FILE_DIRECTORY_FILE) != 0 ? 0 : FILE_COMPLETE_IF_OPLOCKED;
  const NTSTATUS status =
      create_file(handle, directory, wide, mode, FILE_SYNCHRONOUS_IO_NONALERT | no_wait);
  if (NT_SUCCESS(status)) {
    NtFile file(Handle(handle), path);
    if (status == kOplockIsBreaking) return os_error(ERROR_SHARING_VIOLATION, "open", path);
    return file;
  }
  return nt_error(status, mode.disposition == FILE_OPEN ? "open" : "create", path);
}

Result<FileStat> NtFile::stat() const {
  FILE_BASIC_INFORMATION basic{};
  FILE_STANDARD_INFORMATION standard{};
  FILE_ATTRIBUTE_TAG_INFO tag{};
  std::uint64_t id = 0;
  NTSTATUS status = query_info(get(), FileStandardInformation, standard);
  if (NT_SUCCESS(status)) status = query_info(get(), FileBasicInformation, basic);
  if (NT_SUCCESS(status)) status = query_info(get(), FileInternalInformation, id);
  if (NT_SUCCESS(status) && (basic.FileAttributes & FILE_ATTRIBUTE_REPARSE_POINT) != 0)
    status = query_info(get(), FileAttributeTagInformation, tag);
  if (!NT_SUCCESS(status)) return nt_error(status, "look at", path_);
  FileStat out;
  out.type = type_of(basic.FileAttributes, tag.ReparseTag);
  out.fingerprint = {id, static_cast<std::uint64_t>(standard.EndOfFile.QuadPart),
                     to_unix_ns(basic.LastWriteTime.QuadPart),
                     to_unix_ns(basic.ChangeTime.QuadPart), Fingerprint::Trust::exact};
  out.mode = out.type == FileType::directory ? 0755 : 0644;
  out.links = standard.NumberOfLinks;
  return out;
}

Result<std::string> NtFile::real_path() const {
  struct {
    ULONG bytes;
    wchar_t text[kPathUnitsMax];
  } name;
  // Wine lacks the normalized name, but its plain name has the spelling of the disk.
  const auto kind = is_wine() ? FileNameInformation : FileNormalizedNameInformation;
  IO_STATUS_BLOCK io;
  NTSTATUS status = ::NtQueryInformationFile(get(), &io, &name, 1024, kind);  // usually enough
  if (status == kBufferOverflow) status = query_info(get(), kind, name);
  if (!NT_SUCCESS(status)) return nt_error(status, "read the name of", path_);
  std::string path = narrow_path({name.text, name.bytes / sizeof(wchar_t)});
  if (path.ends_with('/')) path.pop_back();
  return path;
}

Result<std::vector<DirectoryItem>> NtFile::list() const {
  std::vector<DirectoryItem> items;
  alignas(FILE_FULL_DIR_INFO) char buffer[64 << 10];
  for (IO_STATUS_BLOCK io;;) {
    const NTSTATUS status =
        ::NtQueryDirectoryFile(get(), nullptr, nullptr, nullptr, &io, buffer, sizeof buffer,
                               FileFullDirectoryInformation, FALSE, nullptr, FALSE);
    if (status == kNoMoreFiles || status == kNoSuchFile) return items;
    if (!NT_SUCCESS(status)) return nt_error(status, "list", path_);
    for (ULONG at = 0, step = 1; step != 0; at += step) {
      const auto* entry = reinterpret_cast<const FILE_FULL_DIR_INFO*>(buffer + at);
      std::string name = narrow({entry->FileName, entry->FileNameLength / sizeof(wchar_t)});
      if (name != "." && name != "..")  // EaSize holds the tag of a reparse point
        items.push_back({std::move(name), type_of(entry->FileAttributes, entry->EaSize)});
      step = entry->NextEntryOffset;
    }
  }
}

std::vector<std::string> NtFile::users() const {
  struct {
    ULONG count;
    ULONG_PTR ids[16];
  } found{};
  std::vector<std::string> names;
  if (!NT_SUCCESS(query_info(get(), kProcessIdsInformation, found))) return names;
  for (const ULONG_PTR id : found.ids) {
    if (id == 0 || id == ::GetCurrentProcessId()) continue;
    const Handle process(
        ::OpenProcess(PROCESS_QUERY_LIMITED_INFORMATION, FALSE, static_cast<DWORD>(id)));
    wchar_t image[MAX_PATH];
    DWORD size = MAX_PATH;
    const bool named = process && ::QueryFullProcessImageNameW(process.get(), 0, image, &size);
    const std::string program = named ? narrow_path({image, size}) : "a process";
    names.push_back(fmt::format("{} ({})", program.substr(program.rfind('/') + 1), id));
  }
  return names;
}

Status NtFile::set_mtime(std::int64_t mtime_ns) const {
  FILE_BASIC_INFORMATION times{};  // zero leaves a field as it is
  times.LastWriteTime.QuadPart = kUnixEpochTicks + mtime_ns / kTickNs - (mtime_ns % kTickNs < 0);
  const NTSTATUS status = set_info(get(), FileBasicInformation, times);
  return NT_SUCCESS(status) ? Status{} : nt_error(status, "set the time of", path_);
}

Status NtFile::give_name(Naming how, HANDLE directory, std::string_view name,
                         std::string_view path) const {
  struct {  // FILE_RENAME_INFORMATION
    ULONG flags;
    HANDLE directory;
    ULONG bytes;
    wchar_t text[256];
  } target{kPosixReplace, directory, 0, {}};
  const std::wstring wide = widen(name);
  if (wide.size() >= std::size(target.text))
    return os_error(ERROR_FILENAME_EXCED_RANGE, "create", path);
  target.bytes = static_cast<ULONG>(wide.copy(target.text, wide.size()) * sizeof(wchar_t));
  NTSTATUS status = kNotImplemented;
  if (how == Naming::replace) status = set_info(get(), kRenameInformationEx, target);
  if (is_unknown_call(status)) {
    target.flags = how == Naming::replace;
    status = set_info(get(), FileRenameInformation, target);
  }
  if (NT_SUCCESS(status)) return {};
  // "Access denied" means an open file at the target, or below the directory that is renamed.
  if (status == kAccessDenied) return os_error(ERROR_SHARING_VIOLATION, "create", path);
  return nt_error(status, "create", path);
}

Status NtFile::remove() const {
  NTSTATUS status = set_info(get(), kDispositionInformationEx, kPosixDelete);
  if (is_unknown_call(status)) status = set_info(get(), FileDispositionInformation, BOOLEAN{TRUE});
  if (status == kCannotDelete) return os_error(ERROR_SHARING_VIOLATION, "remove", path_);
  return NT_SUCCESS(status) ? Status{} : nt_error(status, "remove", path_);
}

}  // namespace syncline::win32
