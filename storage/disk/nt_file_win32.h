#pragma once
#include "storage/disk/file_system.h"
#include "storage/win32/system_win32.h"

#include <winternl.h>

// The native file calls of Windows. Unlike the Win32 calls they work relative to a handle, and take
// names as they are. `path` is only for error messages.
namespace syncline::win32 {

std::unexpected<Error> nt_error(NTSTATUS status, std::string_view verb, std::string_view path);

// The arguments of NtCreateFile().
struct OpenMode {
  ACCESS_MASK access = 0;                   // besides FILE_READ_ATTRIBUTES
  ULONG options = FILE_OPEN_REPARSE_POINT;  // a link at the end of the path is opened as such
  ULONG share = kShareAll;
  ULONG disposition = FILE_OPEN;
  bool hidden_and_private = false;  // for a new entry
};

// An open file or directory. Use it from one thread at a time.
//
// Any open handle can make an application's call fail: an exclusive open, or a rename over the
// file. With an oplock, Windows has the application wait until the handle is closed instead. So
// hold such a handle for one short operation, or watch is_wanted().
class NtFile {
 public:
  enum class Oplock : std::uint8_t { none, if_possible };
  // Opens `name` below `directory`; "" is the directory itself. Follows no link.
  static Result<NtFile> open(HANDLE directory, std::string_view name, const OpenMode& mode,
                             Oplock oplock, std::string_view path);
  explicit NtFile(Handle handle, std::string_view path = "")
      : handle_(std::move(handle)), path_(path) {}

  NtFile(NtFile&&) = default;  // no assignment: it would wait for the oplock before closing

  HANDLE get() const { return handle_.get(); }
  bool has_oplock() const { return oplock_ != nullptr; }
  // True if an application waits for this handle to be closed.
  bool is_wanted() const;

  Result<FileStat> stat() const;
  // Returns the path from the volume's root, spelled as on the disk: "/inetpub/Uploads".
  Result<std::string> real_path() const;
  // Needs FILE_LIST_DIRECTORY and Oplock::none.
  Result<std::vector<DirectoryItem>> list() const;
  // Returns the programs that have the file open, such as "w3wp.exe (4312)". May be empty. Slow.
  std::vector<std::string> users() const;

  // Rounds down to 100 ns. Needs FILE_WRITE_ATTRIBUTES.
  Status set_mtime(std::int64_t mtime_ns) const;

  // These need DELETE. They fail with Error::busy if an application's handle is in the way. With
  // POSIX semantics, which they use if possible, a handle with FILE_SHARE_DELETE is not.
  enum class Naming : std::uint8_t { rename, replace };
  Status give_name(Naming how, HANDLE directory, std::string_view name,
                   std::string_view path) const;
  Status remove() const;

 private:
  struct PendingOplock;
  bool request_oplock();

  std::shared_ptr<PendingOplock> oplock_;  // destroyed after handle_, whose closing ends it
  Handle handle_;
  std::string path_;
};

// Converts from the 100 ns since 1601 of Windows. Saturates.
std::int64_t to_unix_ns(std::int64_t ticks);

}  // namespace syncline::win32
