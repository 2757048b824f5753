#pragma once
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "protocol/error.h"
#include "protocol/ignore.h"
#include "protocol/metadata.h"
#include "storage/disk/disk_state.h"
#include "storage/disk/disk_traits.h"
#include "storage/disk/footprint.h"

namespace syncline {

class WriteTracker;

enum class FileType : std::uint8_t { file, directory, symlink, other };

struct FileStat {
  FileType type = FileType::other;
  Fingerprint fingerprint;
  std::uint32_t mode = 0;  // permission bits (07777)
  std::uint32_t uid = 0, gid = 0;
  std::uint32_t links = 1;
};

struct DirectoryItem {
  std::string name;
  FileType type = FileType::other;
};

// An open file, closed when destroyed. Use it from one thread at a time. Offsets are in bytes.
class File {
 public:
  virtual ~File() = default;
  // Returns the number of bytes read, which is short only at the end of the file.
  virtual Result<std::size_t> read_at(std::uint64_t offset, std::span<char> into) = 0;
  virtual Status write_at(std::uint64_t offset, BytesView data) = 0;
  // Like writing `size` zeros, but takes no space where the file system has holes.
  virtual Status write_hole(std::uint64_t offset, std::size_t size);
  virtual Status truncate(std::uint64_t size) = 0;
  virtual Result<FileStat> stat() = 0;

  // The next four functions ask about writers, without blocking any (writer_check.h). Call them
  // only on a file from open(), while its FileSystem lives. They may wait up to 100 ms.
  //
  // Returns whether an application is writing the file, or nullopt if that cannot be known.
  virtual std::optional<bool> open_for_writing() = 0;
  enum class Purpose : std::uint8_t { read, change };
  // Like open_for_writing(), and starts to watch for writers. With Purpose::change it may miss a
  // writer that has written nothing yet; guard_broken() finds that one.
  virtual std::optional<bool> guard(Purpose) { return std::nullopt; }
  // Returns whether a write came after guard(). For a file that still has its name.
  virtual bool written_since_guard() { return false; }
  // Returns whether the file was written after guard(Purpose::change), or has a writer now. For a
  // file that the caller has moved out of the tree.
  virtual bool guard_broken() { return false; }

  // Sets the values that are given.
  virtual Status set_attributes(std::optional<std::uint32_t> mode,
                                std::optional<std::int64_t> mtime_ns) = 0;
  virtual Status set_owner(std::uint32_t uid, std::uint32_t gid) = 0;
  // Returns the ACLs (acl.h) and the attributes for which is_synced_xattr(). Of the latter it may
  // leave some out once they exceed limits::metadata_bytes.
  virtual Result<Xattrs> extended_attributes() { return {}; }
  // Removes the attribute if there is no `value`. Fails with Error::unsupported if the file system
  // cannot keep the value.
  virtual Status set_extended_attribute(const std::string& name, std::optional<BytesView> value);
  virtual Status sync() = 0;
};

// All access to the disk of one synced folder. Abstract, so that tests can inject faults and
// crashes. Thread-safe.
//
// Paths are relative to the folder's root and separated by '/'; "" is the root. No operation
// follows a symlink. Usual errors are not_found, exists, busy, full, unsupported and io.
// Error::refused means that the operation would be unsafe (THREATS.md).
//
// A *private directory of root's* is one that only root may enter, in a folder to which another
// user can write. The site can move such a directory into the folder, and must not get at its files
// through the node. So no operation enters, describes or changes one: it fails with
// Error::unsupported and Error::Cause::private_directory.
//
// Paths below ".syncline/" name the node's working files, wherever open_store() has put them. Only
// those that begin with ".syncline/folder" are always in the tree: they belong to the marker.
class FileSystem {
 public:
  virtual ~FileSystem() = default;
  // Finds or makes the *store*, the directory of the working files, and keeps it in order from now
  // on. `in_home` is its absolute path if the node's home is on the folder's mount. Call it before
  // other threads use this object.
  virtual Status open_store(const std::string& /*in_home*/) { return {}; }
  // Returns the store's absolute path, or "" if it is the folder's own .syncline.
  virtual std::string store_path() const { return {}; }
  // Restores the store if a program has removed, renamed or opened it.
  virtual Status fix_store() { return {}; }
  // Tries what this disk can keep, where the platform alone does not tell (disk_probe.h). Fails
  // with Error::refused if a folder cannot be synced here. Call it before other threads use this
  // object.
  virtual Status probe() { return {}; }
  // Says what this disk can keep. Only probe() changes the answer.
  virtual DiskTraits traits() const { return {}; }
  // Names are exact, also on a disk that ignores case. There, another spelling of an existing name
  // is not_found, and making it fails with case_twin_error(). This call returns that error for any
  // component of `path`, without making anything.
  virtual Status check_spelling(std::string_view /*path*/) { return {}; }
  virtual Result<FileStat> stat(std::string_view path) = 0;
  // Returns the entries unsorted, without "." and "..".
  virtual Result<std::vector<DirectoryItem>> list(std::string_view directory) = 0;
  // Returns stat() of each item, in order. Opens `directory` only once.
  virtual std::vector<Result<FileStat>> stat_many(std::string_view directory,
                                                  std::span<const DirectoryItem> items);
  virtual Result<std::string> read_link(std::string_view path) = 0;
  // Opens a file or directory for reading. Refuses a hard link to another user's private file.
  virtual Result<std::unique_ptr<File>> open(std::string_view path) = 0;
  // Opens a directory for its attributes. Gives Error::not_found for .syncline under another name.
  virtual Result<std::unique_ptr<File>> open_directory(std::string_view path) { return open(path); }
  // Opens or creates a file for reading and writing. A new file gets `mode` minus the umask.
  virtual Result<std::unique_ptr<File>> open_write(std::string_view path,
                                                   std::uint32_t mode = 0600) = 0;
  // Like open_write(), but fails with Error::exists if the path is taken.
  virtual Result<std::unique_ptr<File>> open_new(std::string_view path, std::uint32_t mode);
  virtual Status make_directory(std::string_view path, std::uint32_t mode) = 0;
  // Hints that new subdirectories should lie apart on the disk (ext4: chattr +T).
  virtual void spread(std::string_view) {}
  virtual Status make_symlink(std::string_view path, std::string_view target) = 0;
  // Fails with Error::exists if `to` exists.
  virtual Status rename_new(std::string_view from, std::string_view to) = 0;
  // Swaps two names atomically. Fails with Error::unsupported on some file systems.
  virtual Status exchange(std::string_view a, std::string_view b) = 0;
  // Renames `from`, replacing `to` if it exists.
  virtual Status replace(std::string_view from, std::string_view to) = 0;
  virtual Status remove_file(std::string_view path) = 0;
  // Fails with Error::exists if the directory is not empty.
  virtual Status remove_directory(std::string_view path) = 0;
  // Changes a directory, or the mtime of a symlink. Any other entry gives Error::not_found.
  virtual Status set_attributes(std::string_view path, std::optional<std::uint32_t> mode,
                                std::optional<std::int64_t> mtime_ns) = 0;
  // Gives away a directory or symlink that belongs to this process's user.
  virtual Status set_owner(std::string_view path, std::uint32_t uid, std::uint32_t gid);
  // Returns the SELinux label of the directory that holds `path`, or "" on a disk without labels.
  // Under a Hold, that is the very directory into which a rename to `path` then leads.
  virtual Result<Bytes> label_at(std::string_view /*path*/) { return {}; }
  // Gives a working file the `label`, unless that is "". The entry must be a directory, or have the
  // number `inode` and no other name, because another name may lie outside the folder. Returns the
  // former label, or "" if nothing was changed, as when the policy forbids it.
  virtual Bytes relabel(std::string_view /*working_file*/, std::uint64_t /*inode*/,
                        const Bytes& /*label*/) {
    return {};
  }
  // Copies a file to the new name `to`, sharing blocks where possible.
  virtual Status clone(std::string_view from, std::string_view to) = 0;
  // Like clone(), but never copies data: fails with Error::unsupported unless the two files can
  // share their blocks, as on XFS and Btrfs. Leaves no file behind if it fails.
  virtual Status reflink(std::string_view /*from*/, std::string_view /*to*/) {
    return fail(Error::Code::unsupported, "this file system cannot share blocks between files");
  }
  // Makes everything written so far durable. An error means that the disk has lost written data.
  // Linux reports that only once, so there this object repeats the error in all later calls.
  virtual Status sync_all() = 0;
  // Identifies the present mount of the folder's file system, and with it the page cache. Within
  // one boot, the result changes only when the file system is unmounted everywhere and mounted
  // again: a bind mount, a mount namespace or `mount -o remount` makes no difference. Returns ""
  // where the system does not tell.
  virtual std::string mount_id() { return {}; }
  // On the disk of the node's home, a margin is left to the index. Fails with Error::full if a new
  // file of this size would take from that margin. The next two functions do not count it.
  virtual Status check_free_space(std::uint64_t /*bytes*/) { return {}; }
  virtual Result<std::uint64_t> free_bytes() = 0;
  // Where the size of the disk is unknown, the free space stands in.
  virtual Result<DiskUsage> usage() {
    return free_bytes().transform([](std::uint64_t free) {
      return DiskUsage{{free, Footprint::kEndless}, {free, Footprint::kEndless}};
    });
  }
  // True if another user can write to the folder, so that it can have private directories of
  // root's.
  virtual bool refuses_private_directories() const { return false; }
  // Returns the private directory of root's that is at or above `path`, or "" if there is none.
  virtual std::string private_directory_at(std::string_view /*path*/) { return {}; }
  // Fails with Error::refused if the path by which the root was opened no longer leads to it.
  virtual Status check_root() { return {}; }
  // Reads the clock behind mtime and ctime: nanoseconds since the Unix epoch.
  virtual std::int64_t now_ns();
  // Two writes closer together than this may leave equal timestamps.
  virtual std::int64_t timestamp_tick_ns() const { return kTimestampTickNs; }
  // True if the entry belongs to this process's user.
  virtual bool is_own(const FileStat&) const { return true; }
  // True if this process may not change the entries of `directory`, and cannot give itself that
  // right. Where `directory` is missing or out of reach, the nearest one above it decides. A
  // read-only disk does not count.
  virtual bool is_locked_out_of(std::string_view /*directory*/) { return false; }
  // True if this process lacks the search permission (`x`) for `directory`.
  virtual bool denies_search(std::string_view /*directory*/) { return false; }
  // True if this process may give files to other users.
  virtual bool can_set_owner() const { return false; }
  // True if users can make hard links only to files that they may change (fs.protected_hardlinks).
  virtual bool restricts_hard_links() const { return true; }
  // While a Hold lives, its thread looks up each parent directory only once. Operations then follow
  // a directory that an application renames, so keep a Hold for one batch of changes at most.
  struct Hold {
    virtual ~Hold() = default;
    virtual void renew() {}  // forgets the directories looked up so far
  };
  virtual std::unique_ptr<Hold> hold_directories() { return std::make_unique<Hold>(); }
  // Makes reads and copies of large files fail from now on, so that the process can stop soon.
  virtual void interrupt() {}
  // Files opened from now on ask `tracker` about their writers, for as long as it lives.
  virtual void track_writes(std::weak_ptr<WriteTracker> /*tracker*/) {}

  // Twice the longest timer tick of Linux (CONFIG_HZ=100).
  static constexpr std::int64_t kTimestampTickNs = 20'000'000;
};

// Gives the owner all rights in the directory whose state is `stat`, if its mode locks this process
// out. Does nothing to other entries.
Status reopen_directory(FileSystem& fs, std::string_view path, const FileStat& stat);

// Opens the existing directory `root` on the real disk. Fails with Error::refused if the way there
// leads through a symlink that the site may have chosen (storage/posix/trusted_path.h). Windows has
// only the earlier check of check_writable_directory(). Makes the process ignore SIGIO unless it
// has a handler: the kernel sends that signal when an application breaks a lease.
Result<std::unique_ptr<FileSystem>> open_file_system(const std::string& root);

}  // namespace syncline
