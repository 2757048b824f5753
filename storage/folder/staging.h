#pragma once
#include <atomic>
#include <deque>
#include <map>
#include <mutex>
#include <optional>
#include <set>

#include "storage/folder/folder.h"
#include "storage/folder/hash.h"
#include "storage/folder/stream_hasher.h"

namespace syncline {

// Collects incoming file contents in the node's private directory staging/. An incomplete file is
// called a *part*. Once it is complete and its hash is verified, it is *staged*, and
// Folder::apply() can move it into the synced folder. Offsets and sizes are in bytes, and calls
// block on the disk. Thread-safe for different hashes. `fs` and `key` must outlive it.
class Staging {
 public:
  Staging(FileSystem& fs, const HashKey& key) : fs_(fs), key_(key) {}

  // Creates missing directories. Turns the staged files of an earlier process back into parts, so
  // that they are verified again, because a power loss may have damaged them.
  Status open();
  // Sets whether blocks of zeros are written as holes, which makes sparse files.
  void make_holes(bool holes) { holes_ = holes; }
  // Returns the paths of all entries that an earlier process may have left.
  Result<std::vector<std::string>> list();
  // Returns a unique number for the name of a new entry in staging.
  std::uint64_t next_number() { return next_.fetch_add(1); }
  // True if the number in an entry's name was chosen by an earlier process.
  bool is_from_earlier_run(std::uint64_t number) const { return number < first_; }

  // Returns how much of the contents has arrived. After a restart, this is rounded down to a
  // multiple of limits::range_bytes.
  StageProgress progress(const Hash128& hash);
  // Stores a piece; pieces may come in any order. `size` is that of the whole file, or 0 if
  // unknown. Fails with Error::full beyond limits::staged_parts or limits::staged_gaps.
  Status write(const Hash128& hash, std::uint64_t offset, BytesView piece, std::uint64_t size = 0,
               SignatureFor use = SignatureFor::overwrite);
  // Reads from a part, or from the staged file that it has become. May run beside other calls for
  // the same hash. The caller must know that the range was written; its bytes are not verified.
  Result<SharedBytes> read(const Hash128& hash, std::uint64_t offset, std::size_t size);
  // Verifies size and hash. On a mismatch, removes the staging file and fails with Error::invalid.
  Status finish(const Hash128& hash, std::uint64_t size);
  // Stages a verified copy of the file `from` in the synced folder.
  Status copy(const Hash128& hash, std::uint64_t size, std::string_view from);
  // Stages the verified result of applying `delta` to the file `base_path` in the synced folder.
  Status patch(const Hash128& hash, std::uint64_t size, std::string_view base_path,
               BytesView delta);
  void drop(const Hash128& hash);
  // Returns and forgets the block signature (the checksums from which deltas are made) that was
  // computed when the contents were staged, or null.
  std::shared_ptr<const Signature> take_signature(const Hash128& hash);

 private:
  friend class VersionFiles;
  Status copy_from(const Hash128& hash, std::optional<std::uint64_t> size, std::string_view from);
  Status to_version(const Hash128& hash);

  // The progress of one incomplete file. All ranges in `later` begin after `have`.
  struct Part {
    std::uint64_t have = 0;                        // contiguous bytes from the start
    std::map<std::uint64_t, std::uint64_t> later;  // begin -> end of out-of-order pieces
    // The value of `have` that was last saved for a restart. Nothing is saved until a piece arrives
    // out of order.
    std::optional<std::uint64_t> saved;
    // Has hashed the first `hashed` bytes as they arrived, so that finish() need not read them
    // back. Null if the part was resumed, or too many parts have a hasher.
    std::unique_ptr<StreamHasher> hasher;
    std::uint64_t hashed = 0;
    std::uint64_t inode = 0;     // of the file being hashed
    bool hashing = false;        // it has or had a hasher, and so counts towards their limit
    std::unique_ptr<File> file;  // kept open for parts with a hasher
    void hash(File& file, std::uint64_t offset, BytesView piece);
  };

  // Finds, loads or creates the part. The pointer is valid until drop() or finish().
  Result<Part*> part(const Hash128& hash);
  Part load(const Hash128& hash);
  void start_hasher(Part& part, File& file, std::uint64_t size, SignatureFor use);
  Status note(const Hash128& hash, Part& part);
  bool forget(const Hash128& hash);     // false if there was no such part
  void drop_part(const Hash128& hash);  // deletes the part's files, if it is in `parts_`
  // Moves the file `at` to its staged name if its hash is right. Otherwise removes it and fails
  // with Error::invalid.
  Status verify(const std::string& at, const Hash128& hash, std::optional<std::uint64_t> size);
  Status accept(const std::string& at, const Hash128& hash,
                std::shared_ptr<const Signature> signature);
  void remember(const Hash128& hash, std::shared_ptr<const Signature> signature);

  FileSystem& fs_;
  const HashKey& key_;
  bool holes_ = false;
  // The numbered subdirectories of staging that existed before open(), and so may contain
  // leftovers.
  std::set<unsigned> older_;
  std::uint64_t first_ = 0;
  std::atomic<std::uint64_t> next_{0};
  std::mutex mutex_;
  std::map<Hash128, Part> parts_;
  // The block signatures of staged files, until take_signature() is called.
  std::map<Hash128, std::shared_ptr<const Signature>> signatures_;
};

}  // namespace syncline
