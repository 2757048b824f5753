#pragma once
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <vector>

#include "storage/disk/file_system.h"
#include "tests/memory_disk/file_system_memory_tree.h"

namespace syncline {

// An in-memory disk for tests and the simulator. Models inodes, timestamps, writers and unlinked
// open files, and can fail or crash at any operation. Deterministic: the caller supplies the clock
// and the random numbers. Thread-safe, but set hooks and faults before other threads start.
class MemoryFileSystem : public FileSystem {
 public:
  using ClockNs = std::function<std::int64_t()>;
  using Random = std::function<std::uint64_t()>;
  struct Access {
    std::uint64_t index = 0;     // from 0; operations of open files count too
    std::string_view operation;  // the method's name
    std::string path;            // "" for operations of open files
  };
  explicit MemoryFileSystem(ClockNs clock_ns);
  ~MemoryFileSystem() override;

  // Fault injection; calls can be chained. Writing more than `bytes` gives Error::full.
  MemoryFileSystem& space_left(std::uint64_t bytes);
  // Gives the disk a size for good. Only usage() knows of the inodes.
  MemoryFileSystem& sized(const Footprint& size);
  MemoryFileSystem& io_error_on(std::string path);  // fails every operation that names the path
  MemoryFileSystem& without_exchange();
  MemoryFileSystem& without_leases();  // open_for_writing() returns nullopt
  // Gives the root, and what applications make, to `uid`. The node then acts as user 0.
  MemoryFileSystem& owned_by(std::uint32_t uid);
  // Makes the disk behave like NTFS for good: kWindowsDisk, names that ignore case, no exchange.
  // A file that an application writes or has locked cannot be linked, renamed, replaced or removed.
  // A directory cannot be renamed while any file in it is open.
  MemoryFileSystem& as_windows();
  // Ends new timestamps in nanoseconds that Windows cannot keep.
  MemoryFileSystem& with_fine_timestamps();
  MemoryFileSystem& heal();  // removes the faults and the limit of space_left()
  // Fails operation `index` with Error::io, without effect.
  MemoryFileSystem& fail_at(std::uint64_t index);
  // Fails every operation from `index` until restart(), as if the process had died.
  MemoryFileSystem& halt_at(std::uint64_t index);

  // Calls `hook` before every operation, with no lock held. The hook may call the app_ functions.
  void before_each(std::function<void(const Access&)> hook);
  std::uint64_t operations() const;
  void log_accesses(bool on);
  std::vector<std::string> take_log();  // "operation path", oldest first

  // Simulates kill -9: closes the node's open files and loses nothing else.
  void restart();
  // Simulates a power loss. Of the metadata changes since sync_all(), a prefix survives. Each data
  // write survives or not by itself. Returns the number of the first lost metadata change.
  std::uint64_t crash(const Random& random);
  std::uint64_t changes() const;  // counts changes by the node and by applications
  // Returns a fully durable copy of the disk. The copy shares this clock unless it is given one.
  std::unique_ptr<MemoryFileSystem> copy(ClockNs clock_ns = nullptr);
  // Like copy(), but as `rsync -aHAX` makes it: with other inode numbers, and new ctimes.
  std::unique_ptr<MemoryFileSystem> copy_files();
  // Flips a bit of the file without changing a timestamp.
  void rot(std::string_view path, std::uint64_t offset);
  // Save and load the whole tree, for tests that construct crash states themselves.
  MemoryTree image();
  void become(const MemoryTree& image);

  // Writer and the app_ functions act as an application. They are never counted, hooked or failed.
  // Files are written in place, as by fopen(path, "w").
  class Writer {
   public:
    virtual ~Writer() = default;  // closes the file
    virtual void append(std::string bytes) = 0;
    virtual std::uint32_t mode() const = 0;
    virtual void close() = 0;
  };
  std::unique_ptr<Writer> app_open(std::string_view path, bool truncate = true);
  void app_write(std::string_view path, std::string bytes);
  // Writes a temporary file and renames it over `path`.
  void app_replace(std::string_view path, std::string bytes);
  void app_remove(std::string_view path);  // a file, a symlink or an empty directory
  void app_rename(std::string_view from, std::string_view to);
  void app_make_directory(std::string_view path, std::uint32_t mode = 0755);
  void app_symlink(std::string_view path, std::string target);
  void app_link(std::string_view from, std::string_view to);
  void app_chmod(std::string_view path, std::uint32_t mode);
  void app_chown(std::string_view path, std::uint32_t uid);
  // Keeps the file open without share-delete while the result lives, or until a power loss.
  std::shared_ptr<void> app_lock(std::string_view path);
  // Returns the first component of `path` as the disk spells it otherwise, or "". The app_
  // functions do not check names themselves.
  std::string app_case_twin(std::string_view path);
  void app_set_mtime(std::string_view path, std::int64_t mtime_ns);
  std::optional<std::string> app_read(std::string_view path);  // nullopt: no such file
  // Returns a snapshot of the bytes without copying them, or null if there is no such file.
  std::shared_ptr<const std::string> app_bytes(std::string_view path);
  std::optional<FileStat> app_stat(std::string_view path);
  std::string app_read_link(std::string_view path);
  std::vector<DirectoryItem> app_list(std::string_view directory);
  std::vector<std::string> app_paths();  // sorted, including .syncline

  DiskTraits traits() const override;
  Status check_spelling(std::string_view path) override;
  Result<FileStat> stat(std::string_view path) override;
  Result<std::vector<DirectoryItem>> list(std::string_view directory) override;
  Result<std::string> read_link(std::string_view path) override;
  Result<std::unique_ptr<File>> open(std::string_view path) override;
  Result<std::unique_ptr<File>> open_write(std::string_view path,
                                           std::uint32_t mode = 0600) override;
  Result<std::unique_ptr<File>> open_new(std::string_view path, std::uint32_t mode) override;
  Status make_directory(std::string_view path, std::uint32_t mode) override;
  Status make_symlink(std::string_view path, std::string_view target) override;
  Status rename_new(std::string_view from, std::string_view to) override;
  Status exchange(std::string_view a, std::string_view b) override;
  Status replace(std::string_view from, std::string_view to) override;
  Status remove_file(std::string_view path) override;
  Status remove_directory(std::string_view path) override;
  Status set_attributes(std::string_view path, std::optional<std::uint32_t> mode,
                        std::optional<std::int64_t> mtime_ns) override;
  Status set_owner(std::string_view path, std::uint32_t uid, std::uint32_t gid) override;
  Status clone(std::string_view from, std::string_view to) override;
  Status sync_all() override;
  Result<std::uint64_t> free_bytes() override;
  Result<DiskUsage> usage() override;
  std::int64_t now_ns() override;
  bool can_set_owner() const override;

 private:
  friend class MemoryFile;
  friend class MemoryWriter;
  struct State;
  explicit MemoryFileSystem(std::shared_ptr<State> state);
  std::shared_ptr<State> state_;  // shared with the open files
};

}  // namespace syncline
