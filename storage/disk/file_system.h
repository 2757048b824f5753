#pragma once
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "protocol/error.h"
#include "protocol/ignore.h"
#include "storage/disk/disk_state.h"

namespace syncline {

class WriteTracker;

enum class FileType : std::uint8_t { file, directory, symlink, other };

struct FileStat {
  FileType type = FileType::other;
  Fingerprint print;
  std::uint32_t mode = 0;  // permission bits (07777)
  std::uint32_t uid = 0, gid = 0;
  std::uint32_t links = 1;
};

struct DirectoryItem {
  std::string name;
  FileType type = FileType::other;
};

// An open file. One thread at a time. Closed when destroyed.
class File {
 public:
  virtual ~File() = default;
  virtual Result<std::size_t> read_at(std::uint64_t offset,
                                      std::span<char> into) = 0;  // 0 = end of file
  // From now on read_at() asks the disk itself, where that can be, and not what the system
  // remembers of it.
  virtual void read_past_cache() {}
  virtual Status write_at(std::uint64_t offset, BytesView data) = 0;
  virtual Status truncate(std::uint64_t size) = 0;
  virtual Result<FileStat> stat() = 0;

  // The next four functions ask about writers, without holding any back (writer_check.h). Call them
  // only on a file from open(), while its FileSystem lives. They may wait up to 100 ms.
  // Returns whether an application is writing the file; nullopt where that cannot be known.
  virtual std::optional<bool> open_for_writing() = 0;
  // Like open_for_writing(), and starts to watch for writers. With Purpose::change it may miss a
  // writer that has written nothing yet; guard_broken() finds that one.
  enum class Purpose : std::uint8_t { read, change };
  virtual std::optional<bool> guard(Purpose) { return std::nullopt; }
  // Returns whether a write came after guard(). For a file that still has its name.
  virtual bool written_since_guard() { return false; }
  // Returns whether the file was written after guard(Purpose::change), or has a writer now. For a
  // file that the caller has moved out of the applications' sight.
  virtual bool guard_broken() { return false; }

  virtual Status set_attributes(std::optional<std::uint32_t> mode,
                                std::optional<std::int64_t> mtime_ns) = 0;
  virtual Status set_owner(std::uint32_t uid, std::uint32_t gid) = 0;
  virtual Status sync() = 0;
  // A note of the node's own on a file or directory, beside its bytes (Linux: an extended
  // attribute). It follows renames, and stays when applications write. Error::unsupported where the
  // file system keeps none.
  virtual Status set_mark(BytesView mark);
  virtual std::optional<Bytes> mark() { return std::nullopt; }
};

// Abstract so that the simulator can fail, crash and count it. Paths are relative to the folder's
// root, '/'-separated, "" = the root; no operation follows a symlink in any component (openat2
// RESOLVE_BENEATH|RESOLVE_NO_SYMLINKS or equal care), so that nothing outside the root can be
// reached. Thread-safe. Error codes: not_found, exists, busy, full, unsupported, io, ...
class FileSystem {
 public:
  virtual ~FileSystem() = default;
  virtual Result<FileStat> stat(std::string_view path) = 0;  // lstat
  virtual Result<std::vector<DirectoryItem>> list(
      std::string_view directory) = 0;  // unsorted, without . and ..
  // stat() of these names in `directory`, in their order. For scans: a real file system opens the
  // directory once for all.
  virtual std::vector<Result<FileStat>> stat_many(std::string_view directory,
                                                  std::span<const DirectoryItem> items);
  virtual Result<std::string> read_link(std::string_view path) = 0;
  virtual Result<std::unique_ptr<File>> open(
      std::string_view path) = 0;  // read only, O_NOFOLLOW|O_NONBLOCK
  // Existing or new, for reading and writing. A new one gets `mode`, less what the process's umask
  // or the directory forbids.
  virtual Result<std::unique_ptr<File>> open_write(std::string_view path,
                                                   std::uint32_t mode = 0600) = 0;
  // The same where there must be none. Error::exists
  virtual Result<std::unique_ptr<File>> open_new(std::string_view path, std::uint32_t mode);
  virtual Status make_directory(std::string_view path, std::uint32_t mode) = 0;
  // A hint: directories made in this one from now on should lie apart on the disk (ext4: chattr
  // +T). May do nothing.
  virtual void spread(std::string_view) {}
  virtual Status make_symlink(std::string_view path, std::string_view target) = 0;
  virtual Status rename_new(std::string_view from,
                            std::string_view to) = 0;  // Error::exists if `to` exists
  virtual Status exchange(std::string_view a,
                          std::string_view b) = 0;  // Error::unsupported where there is none
  virtual Status replace(std::string_view from, std::string_view to) = 0;  // plain rename
  virtual Status link(std::string_view from, std::string_view to);  // a second name; Error::exists
  virtual Status remove_file(std::string_view path) = 0;
  virtual Status remove_directory(std::string_view path) = 0;  // Error::exists when not empty
  virtual Status set_attributes(
      std::string_view path, std::optional<std::uint32_t> mode,
      std::optional<std::int64_t> mtime_ns) = 0;  // of a directory or (mtime) a symlink
  virtual Status set_owner(std::string_view path, std::uint32_t uid,
                           std::uint32_t gid);  // of a directory or a symlink
  virtual Status clone(std::string_view from,
                       std::string_view to) = 0;  // reflink, else copy in the kernel; new file
  virtual Status sync_all() = 0;                  // everything written so far is durable
  virtual Result<std::uint64_t> free_bytes() = 0;
  // The root is still what its path leads to. Error::refused: moved, removed, or another file
  // system is mounted over it.
  virtual Status check_root() { return {}; }
  // The clock that stamps mtime and ctime, ns since the Unix epoch.
  virtual std::int64_t now_ns();
  // Two writes closer together than this may leave equal stamps.
  virtual std::int64_t stamp_tick_ns() const { return kStampTickNs; }
  // This process may give files to other users.
  virtual bool can_set_owner() const { return false; }
  // True if users can make hard links only to files that they may change (fs.protected_hardlinks).
  virtual bool restricts_hard_links() const { return true; }
  // While the result lives, operations of this thread look up a path's directory once: an
  // application that renames one meanwhile has done so after them. For the few operations of one
  // change, or of several that are made in one go.
  struct Hold {
    virtual ~Hold() = default;
    virtual void renew() {}  // from now on they are looked up once more
  };
  virtual std::unique_ptr<Hold> hold_directories() { return std::make_unique<Hold>(); }
  // The process ends: from now on whoever reads or copies a large file gets an error with the next
  // piece.
  virtual void interrupt() {}
  // Files opened from now on ask `tracker` about their writers, for as long as it lives.
  virtual void track_writes(std::weak_ptr<WriteTracker> /*tracker*/) {}

  // Linux stamps from the timer tick, 1 to 10 ms (CONFIG_HZ 1000 to 100); doubled for the clocks of
  // other systems.
  static constexpr std::int64_t kStampTickNs = 20'000'000;
};

// The real thing. `root` must be an existing directory, and is held open. Where SIGIO has its
// default action (death), it is set to be ignored for the whole process: the kernel sends it to
// whoever holds a lease that an application's open() wants broken.
Result<std::unique_ptr<FileSystem>> open_file_system(const std::string& root);

}  // namespace syncline
