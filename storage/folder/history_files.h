#pragma once
#include <atomic>
#include <map>
#include <mutex>
#include <vector>

#include "protocol/content_hash.h"
#include "storage/disk/file_system.h"

namespace syncline {

// The bytes of past versions in .syncline/history/, one file per content. Most are the very files
// that an apply took out of the tree, so whoever uses one must verify its hash. Thread-safe.
class HistoryFiles {
 public:
  // `fs` and `key` must outlive this object.
  HistoryFiles(FileSystem& fs, const HashKey& key) : fs_(fs), key_(key) {}

  // Sets aside the space for all directories, unless the disk is nearly full. Without one, a
  // removed file cannot be kept, and soon nothing could be removed from a full disk.
  void make_reserve();

  // Announces the retired file `at`. It counts as kept from now on. End with take() or forget().
  void expect(const Hash128& hash, const std::string& at);
  // Moves an announced file in, which has `links` names. Removes it if drop() came between.
  Status take(const Hash128& hash, const std::string& at, File& file, std::uint32_t links);
  // Withdraws an announcement. Returns false if there was none.
  bool forget(const Hash128& hash, const std::string& at);
  // Keeps a copy of `from`, for a file that can still change under another name.
  Status copy_in(const Hash128& hash, const std::string& from);

  // Move a content from versions/ when its conflict ends, and back for a new conflict. The latter
  // returns false unless the content was here and whole.
  Status take_from_versions(const Hash128& hash);
  bool give_to_versions(const Hash128& hash);

  // Returns where the content may be: here, in versions/, or on its way. Try the paths in order.
  std::vector<std::string> places(const Hash128& hash) const;
  // True if one of places() has a file of this size.
  bool has(const Hash128& hash, std::uint64_t size) const;
  // Returns whether the content is here and whole. Removes a damaged file.
  bool verify(const Hash128& hash);
  void drop(const Hash128& hash);
  // Lists the contents that share the least first byte which is at least `first_byte`.
  std::vector<Hash128> list_from(unsigned first_byte) const;
  // True for a file that take() has begun to make a past version of.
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
