#pragma once
#include <atomic>
#include <map>
#include <mutex>
#include <vector>

#include "protocol/content_hash.h"
#include "storage/disk/file_system.h"

namespace syncline {

// The contents of past versions in the node's private directory history/, one file for each hash.
// Most are the original files that Folder::apply() took out of the synced folder, and an
// application may have changed them through an open descriptor. So verify the hash before using
// one. Thread-safe.
class HistoryFiles {
 public:
  // `fs` and `key` must outlive this object.
  HistoryFiles(FileSystem& fs, const HashKey& key) : fs_(fs), key_(key) {}

  // Creates a file that reserves the disk space for the history's 256 subdirectories, unless the
  // disk is nearly full. A deleted file can be moved into the history only if its subdirectory
  // exists, so without this reserve a full disk would soon block deletions.
  void make_reserve();

  // Registers a replaced file at `at` that will enter the history once RetiredFiles has finished
  // watching it for late writes. Its contents count as kept from now on. Call take() or forget()
  // later.
  void expect(const Hash128& hash, const std::string& at);
  // Moves a registered file, which has `links` hard links, into the history. If drop() was called
  // for the hash since expect(), deletes the file instead.
  Status take(const Hash128& hash, const std::string& at, File& file, std::uint32_t links);
  // Undoes expect(). Returns false if the file was not registered.
  bool forget(const Hash128& hash, const std::string& at);
  // Copies `from` into the history. Use this for a file that can still change through another hard
  // link.
  Status copy_in(const Hash128& hash, const std::string& from);

  // Copies the file with these contents from `former`, the root of another store of this folder.
  // The site may have written there, so a file is taken only if it has the hash. Returns whether
  // the history has the contents now. Fails only if they cannot be written here.
  Result<bool> carry_over(FileSystem& former, const Hash128& hash, std::uint64_t size);

  // These move contents from versions/ (the directory for the losing versions of conflicts) into
  // the history when their conflict ends, and back for a new conflict. The latter returns false
  // unless the contents were here and intact.
  Status take_from_versions(const Hash128& hash);
  bool give_to_versions(const Hash128& hash);

  // Returns the paths where the contents may be: in versions/, registered by expect(), or in
  // history/. Try them in this order, because files move in this direction.
  std::vector<std::string> places(const Hash128& hash) const;
  // True if one of places() has a file of this size.
  bool has(const Hash128& hash, std::uint64_t size) const;
  // Returns whether the history has the contents, with the right hash. Removes a damaged file.
  bool verify(const Hash128& hash);
  void drop(const Hash128& hash);
  // Lists the hashes in the first non-empty subdirectory from `first_byte` on. Each subdirectory
  // holds the hashes with the same first byte. Returns an empty list at the end.
  std::vector<Hash128> list_from(unsigned first_byte) const;
  // True if take() has already given the file the mode and the mtime of a history file.
  static bool is_sealed(const FileStat& stat);

 private:
  void seal(File& file);
  Status make_directory_for(const Hash128& hash);
  void spend_reserve();
  Status move_in(const Hash128& hash, const std::string& from);

  FileSystem& fs_;
  const HashKey& key_;
  std::atomic<bool> has_reserve_ = false;
  mutable std::mutex mutex_;
  std::multimap<Hash128, std::string> expected_;  // at most limits::retired_files
};

}  // namespace syncline
