#pragma once
#include <atomic>
#include <mutex>

#include "storage/disk/nt_file_win32.h"

namespace syncline::win32 {

// Opens paths below the root of a folder. Paths are as for FileSystem. Thread-safe.
//
// Windows finds "A.jpg" when asked for "a.jpg", and ".syncline" when asked for "SYNCLI~1". Acting
// on that would publish or delete the wrong file. So the real name of every handle is compared.
class Resolver {
 public:
  static Result<std::shared_ptr<Resolver>> open_root(const std::string& root);
  Resolver(NtFile root, std::string real_root)
      : root_(std::move(root)), real_root_(std::move(real_root)) {}

  // Opens an existing entry; another spelling is Error::not_found. Paths in .syncline fail with
  // Error::refused unless that directory is private.
  Result<NtFile> open(std::string_view path, const OpenMode& mode = {},
                      NtFile::Oplock oplock = NtFile::Oplock::if_possible);
  // Like open(), but faster, for a path that was opened before. The caller compares the inode.
  Result<NtFile> reopen(std::string_view path, const OpenMode& mode);
  // Opens the directory in which `path` is to be made. Error::unsupported: Windows cannot hold it.
  Result<NtFile> open_parent(std::string_view path);
  // Opens or creates `path`, as mode.disposition says.
  Result<NtFile> create(std::string_view path, const OpenMode& mode);
  // Opens an entry by any of its spellings, and sets `path` to the real one.
  Result<NtFile> find(std::string& path, const OpenMode& mode = {},
                      NtFile::Oplock oplock = NtFile::Oplock::if_possible);
  // Fails with Error::unsupported if a part of `path` exists in another spelling.
  Status check_spelling(std::string_view path);

  const NtFile& root() const { return root_; }
  // Makes the next use open and check .syncline again.
  void close_own_directory();
  // From now on, makes a fixed subdirectory of .syncline again when it is needed and missing.
  void remake_own_directories() { remakes_ = true; }

 private:
  Result<std::shared_ptr<NtFile>> own_directory();
  Result<NtFile> open_own(std::string_view path, const OpenMode& mode);
  // Like open_own(), but first makes the fixed directories on the way to `entry` if it must.
  Result<NtFile> open_own_for(std::string_view entry, std::string_view path, const OpenMode& mode);

  const NtFile root_;
  const std::string real_root_;
  std::atomic<bool> remakes_ = false;
  std::mutex mutex_;  // protects own_
  std::shared_ptr<NtFile> own_;
};

// An open in this mode fails with Error::busy while an application has the file open for writing.
// Without FILE_OPEN_REPARSE_POINT, so that deduplicated files have their content.
inline constexpr OpenMode kExcludeWriters{FILE_READ_DATA | FILE_READ_EA, 0,
                                          FILE_SHARE_READ | FILE_SHARE_DELETE};
inline constexpr OpenMode kListDirectory{FILE_LIST_DIRECTORY, FILE_DIRECTORY_FILE};

// True for the paths below the .syncline of the root.
bool is_in_own_directory(std::string_view path);
inline std::string_view last_name(std::string_view path) {
  return path.substr(path.rfind('/') + 1);
}

}  // namespace syncline::win32
