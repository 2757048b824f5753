#pragma once
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "storage/disk/file_system.h"

namespace syncline {

// The inodes of an in-memory disk. An Id is never reused, unlike the inode number in FileStat. A
// change to a missing inode does nothing, because a crash replays only part of the journal. Not
// thread-safe.
class MemoryTree {
 public:
  using Id = std::uint64_t;
  static constexpr Id kRoot = 1;

  struct Inode {
    FileStat stat;
    std::shared_ptr<std::string> bytes;               // of a file; copied on write
    std::string target;                               // of a symlink
    std::map<std::string, Id, std::less<>> children;  // of a directory
  };

  MemoryTree();
  const Inode* find(Id id) const;
  std::optional<Id> child(Id directory, std::string_view name) const;
  std::uint64_t inodes() const { return inodes_.size(); }
  std::uint64_t bytes() const { return bytes_; }  // the sum of all file sizes

  void create(Id id, const FileStat& stat, std::string target);
  void name(Id directory, const std::string& name, Id id, std::int64_t now_ns);
  void unname(Id directory, const std::string& name, std::int64_t now_ns);
  void exchange(Id directory_a, const std::string& a, Id directory_b, const std::string& b,
                std::int64_t now_ns);
  void write(Id id, std::uint64_t offset, const std::shared_ptr<std::string>& data,
             std::int64_t now_ns);
  void truncate(Id id, std::uint64_t size, std::int64_t now_ns);
  void flip(Id id, std::uint64_t offset);  // flips a bit without changing a timestamp
  void set_attributes(Id id, std::optional<std::uint32_t> mode,
                      std::optional<std::int64_t> mtime_ns, std::int64_t now_ns);
  void set_owner(Id id, std::uint32_t uid, std::uint32_t gid, std::int64_t now_ns);
  // Gives every inode a new number, counting up from `next_number`, and a new ctime.
  void renumber(std::uint64_t& next_number, std::int64_t now_ns);
  void pin(Id id) { ++pins_[id]; }  // keeps an open file alive without a name
  void unpin(Id id);
  void unpin_all();
  void on_drop(std::function<void(std::uint64_t inode)> callback) {
    on_drop_ = std::move(callback);
  }

 private:
  Inode* edit(Id id);
  std::string& own_bytes(Inode& inode);
  void touch_directory(Id id, std::int64_t now_ns);
  void drop_if_unused(Id id);

  std::map<Id, Inode> inodes_;
  std::map<Id, unsigned> pins_;
  std::uint64_t bytes_ = 0;
  std::function<void(std::uint64_t inode)> on_drop_;
};

// One change, which a crash keeps or loses as a whole.
struct MemoryChange {
  MemoryTree::Id data_of = 0;  // the file whose data changes; 0 for metadata
  std::function<void(MemoryTree&)> run;
  std::uint64_t number = 0;  // ascending
  bool synced = false;       // by File::sync(); it survives any power loss
};

}  // namespace syncline
