#pragma once
#include <fmt/format.h>

#include <vector>

#include "tests/memory_disk/file_system_memory.h"

namespace syncline {

// The state shared by a MemoryFileSystem and its open files. Hold `mutex` for all methods but
// enter().
struct MemoryFileSystem::State {
  using Id = MemoryTree::Id;
  struct Spot {
    Id directory = 0;
    std::string name;
    std::optional<Id> id;  // nullopt if the name is free
  };
  // The files that watch one inode for writers (File::guard).
  struct Guard {
    unsigned holders = 0;
    bool broken = false;
  };

  explicit State(ClockNs clock);

  // Begins an operation: runs the hook, counts, logs and injects faults.
  Status enter(std::string_view operation, std::string_view path);
  Status enter(std::string_view operation, std::string_view from, std::string_view to);

  std::optional<Id> find(std::string_view path) const;
  // Resolves `path`. Fails with Error::not_found if its parent is not a directory.
  Result<Spot> spot(std::string_view path) const;
  Result<Spot> occupied(std::string_view path) const;  // also not_found if the name is free
  Result<Spot> vacant(std::string_view path) const;    // Error::exists if the name is taken
  Id make(const Spot& at, FileType type, std::uint32_t mode, std::string target,
          std::uint32_t uid = 0);
  void move(const Spot& from, const Spot& to);  // replaces `to`
  void commit(Id data_of, std::function<void(MemoryTree&)> run);
  Status grow(Id id, std::uint64_t new_size, std::string_view path);
  std::int64_t timestamp() const;
  // Makes all metadata durable, and the data of one file (0: of all files).
  void settle(Id data_of);
  MemoryTree& durable();  // what survives any power loss

  // The rules of as_windows(). On other disks they allow everything.
  std::string case_twin(Id directory, std::string_view name) const;  // "" for none
  Status may_name(const Spot& at, std::string_view path) const;
  Status may_unname(const Spot& at, std::string_view path) const;
  bool is_open(Id id, bool by_anybody) const;
  void set_attributes(Id id, std::optional<std::uint32_t> mode,
                      std::optional<std::int64_t> mtime_ns);

  void write_begin(Id id);
  void write_end(Id id);
  void release_guard(Id id);
  void break_guard(Id id);
  void open_file(const void* file, Id id, bool writing);
  void close_file(const void* file);
  void close_all();  // as when the process dies

  mutable std::mutex mutex;
  ClockNs clock;
  MemoryTree live;
  std::vector<MemoryChange> journal;  // leads from durable() to `live`
  // durable() applies `settling` to `settled` lazily, because most disks never lose power.
  MemoryTree settled;
  std::vector<MemoryChange> settling;
  std::uint64_t changes = 0;
  Id next_id = MemoryTree::kRoot + 1;
  std::uint64_t next_number = 100;
  std::vector<std::uint64_t> free_numbers;  // inode numbers, reused at once as by ext4
  std::map<Id, unsigned> writers;
  std::map<Id, Guard> guards;
  std::multimap<Id, std::weak_ptr<void>> locks;
  // The node's open files: the inode, and whether it is open for writing.
  std::map<const void*, std::pair<Id, bool>> files;
  std::uint64_t boots = 0;  // writers from an earlier boot are dead

  std::function<void(const Access&)> hook;
  std::uint64_t operations = 0;
  std::optional<std::uint64_t> halt_at;
  std::optional<std::uint64_t> fail_at;
  std::optional<Footprint> size;
  std::optional<std::uint64_t> capacity;
  std::set<std::string, std::less<>> io_errors;
  bool can_exchange = true;
  bool can_lease = true;
  std::uint32_t owner = 0;  // of the files that applications make
  bool windows = false, fine_timestamps = false;
  bool logging = false;
  std::vector<std::string> log;
};

}  // namespace syncline
