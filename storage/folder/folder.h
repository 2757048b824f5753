#pragma once
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "protocol/content_hash.h"
#include "protocol/delta/signature.h"
#include "protocol/record.h"
#include "storage/disk/file_system.h"

namespace syncline {

class HistoryFiles;

// The result of looking at one path.
struct Observation {
  enum class State : std::uint8_t {
    unchanged,  // equal to what the caller knew
    present,    // see `disk`
    absent,
    busy,         // being written: look again later
    unsupported,  // a device, socket, FIFO or overlong name; see `problem`
    failed,       // see `problem`
  };
  State state = State::absent;
  std::string path;
  DiskState disk;
  // Set by the caller: an application closed the file after writing.
  bool written = false;
  // Set by the caller: the look ran outside the path's queue, and may have raced with an apply.
  bool unordered = false;
  // The system cannot tell whether somebody is writing this file.
  bool unguarded = false;
  // The bytes, if the file was read and has at most limits::inline_content_bytes.
  std::optional<SharedBytes> content;
  // Set if the file was read and has at least limits::signature_min_file_bytes.
  std::shared_ptr<const Signature> signature;
  std::string problem;  // with State::present: some attributes are not synced
  // Set by observe_moved(): the old path, if nothing is there any more.
  std::string vacated;
  std::uint64_t read_bytes = 0;  // the size of the file, if the look began to read it
  std::uint32_t links = 1;       // the number of names of a file that is `present`
};

// A path and its last observed state.
struct KnownFile {
  std::string path;
  DiskState disk;
};

// Asks for one version to be made visible at a path.
struct ApplyRequest {
  std::string path;
  Content content;   // Kind::deleted removes the path
  DiskState expect;  // what the index records; anything else gives Outcome::changed
  // The bytes of a file. Without them, the staged file for content.hash is used up.
  std::optional<SharedBytes> bytes;
  // Keeps the old file under versions/, because it has lost a conflict.
  bool keep_displaced = false;
  bool to_history = false;  // keeps the old file under history/; not with `keep_displaced`
  // If an application's write races with the apply, restores that write and returns
  // Outcome::changed. For receive-only folders, which cannot publish a displaced version.
  bool yields = false;
  // For a rename: the old path, which is moved to the vacant `path`. If it differs from
  // `from_known` or is in use, it stays and the outcome is no_content.
  std::string from{};
  DiskState from_known{};
  // For the rename of a directory: everything below it, by old path. The disk must match exactly.
  std::shared_ptr<const std::vector<KnownFile>> inside{};
  // Only asks whether the disk can hold the path. The outcome is `unsupported` or `no_content`.
  bool only_check = false;
};

struct ApplyResult {
  enum class Outcome : std::uint8_t {
    applied,      // `disk` is the new state
    changed,      // the path differs from `expect` and was not touched: observe it
    busy,         // the file is being written and was not touched
    not_empty,    // a directory with entries cannot be removed or replaced
    blocked,      // the parent is missing or is not a directory
    no_content,   // the bytes are not staged, or have another hash
    full,         // the disk has no space
    unsupported,  // the file system cannot hold this path
    failed,       // see `problem`
    vacated,      // the old entry is gone, but the new one could not take its place: observe it
  };
  Outcome outcome = Outcome::failed;
  DiskState disk;
  // An unpublished version that an application wrote between our check and our exchange. A file's
  // bytes are kept under versions/.
  std::optional<DiskState> displaced;
  // The new fingerprint of `from`, if a rename was begun and undone.
  std::optional<Fingerprint> given_back;
  std::vector<std::string> made_parents;  // missing directories that were made, outermost first
  bool name_taken = false;                // Outcome::unsupported is due to another spelling
  // Set by the caller: the apply ran outside the path's queue, and may have raced with a look.
  bool unordered = false;
  std::string problem;
};

// An unpublished version that an application wrote through an old descriptor, after we had replaced
// or deleted the file. The bytes are kept under versions/.
struct OrphanedWrite {
  std::string path;  // may be "" after a crash: then find the path by the two hashes
  Hash128 replaced;  // the content before the write
  Hash128 by;        // the content that we put at the path; zero for a deletion
  DiskState disk;
};

struct StageProgress {
  std::uint64_t have_bytes = 0;  // contiguous from the start
};

// A synced folder, and the only code that changes its tree. Keeps its own files in the store
// (FORMAT.md). Paths are canonical and relative to the root; offsets and sizes are in bytes. Calls
// block on the disk and pass on the errors of FileSystem.
//
// Thread-safe, provided that no two calls change the same path or hash at once.
class Folder {
 public:
  struct Identity {
    ClusterId cluster;
    FolderId folder = 1;
    bool operator==(const Identity&) const = default;
  };

  // Creates the marker unless it exists. Fails with Error::exists if it names another identity.
  static Status create_marker(FileSystem& fs, const Identity& identity);
  // Removes the marker if it names `identity`.
  static Status remove_marker(FileSystem& fs, const Identity& identity);
  // Fails with Error::refused if the marker is missing or names another identity. `fs` must outlive
  // the Folder.
  static Result<std::unique_ptr<Folder>> open(FileSystem& fs, const HashKey& key,
                                              const Identity& identity);

  // With `strict`, syncs each file before it becomes visible. Call before the first apply.
  void sync_before_showing(bool strict);
  bool syncs_before_showing() const;
  // Says what to sync besides modes and times; at first nothing. Call before the first look.
  void sync_attributes(const AttributeOptions& options);
  const DiskTraits& traits() const;

  // Checks that root and marker are in place. Call it before taking a missing file for deleted.
  Status check_marker();

  // Returns whether the path is still as `known`. Costs one stat.
  bool is_unchanged(std::string_view path, const DiskState& known);
  // Returns is_unchanged() for each path, in order. Opens each directory once.
  std::vector<bool> are_unchanged(std::span<const KnownFile> known);
  // Hashes the file, bypassing the page cache. Fails with Error::busy if it differs from `known`.
  Result<Hash128> hash_on_disk(std::string_view path, const DiskState& known);
  // Looks at `path`. Hashes a file if it differs from `known`, or with `force`. `is_file` hints
  // that a regular file is there, which saves a stat.
  Observation observe(std::string_view path, const DiskState& known, bool force = false,
                      bool is_file = false);

  // Reads a new file of at most limits::inline_content_bytes that nobody is writing. Returns
  // nullopt for anything else: then call observe().
  std::optional<Observation> observe_new(std::string_view path);
  // Returns nullopt unless `path` is a directory. Costs one stat.
  std::optional<Observation> observe_directory(std::string_view path);

  // Like observe(), for a caller who knows that nobody wrote to the file since `known`. Keeps the
  // known hash, without reading, if inode, size and mtime are the same.
  Observation observe_attributes(std::string_view path, const DiskState& known);

  // Looks at `path` after a rename from `from`. Does not read a file that is still as `known`.
  Observation observe_moved(std::string_view path, const std::string& from, const DiskState& known);

  // Makes a version visible. Readers see the old version or the new one, never a part. A file that
  // replaces another is synced first; for a staged file the caller must have done that.
  ApplyResult apply(const ApplyRequest& request);
  // Checks the retired files that are due, or all of them with `at_once` (retired_files.h). Returns
  // the writes found in them. Call it every second while retired_count() > 0, but not during
  // clean_staging().
  std::vector<OrphanedWrite> settle_retired(bool at_once = false);
  std::size_t retired_count() const;

  // Reads up to limits::message_bytes of a visible file. Fails with Error::busy if the file differs
  // from `expect`.
  Result<SharedBytes> read(std::string_view path, const Fingerprint& expect, std::uint64_t offset,
                           std::size_t size);
  // Reads from a file in versions/ or history/.
  Result<SharedBytes> read_version(const Hash128& hash, std::uint64_t offset, std::size_t size);
  // Returns whether versions/ has this content. With `verify`, hashes it and removes a corrupt
  // file.
  bool has_version(const Hash128& hash, bool verify = false);
  Status drop_version(const Hash128& hash);
  // Lists versions/. After a crash it may hold files that no conflict refers to.
  Result<std::vector<Hash128>> versions();
  HistoryFiles& history();

  // Returns how much of a content has arrived. A restart rounds it down to limits::range_bytes.
  StageProgress stage_progress(const Hash128& hash);
  // Stores a piece; pieces may come in any order. `size` is that of the whole file, or 0 if
  // unknown. Fails with Error::full beyond limits::staged_parts or limits::staged_gaps.
  Status stage_write(const Hash128& hash, std::uint64_t offset, BytesView piece,
                     std::uint64_t size = 0);
  // Verifies size and hash. On a mismatch, removes the staging file and fails with Error::invalid.
  Status stage_finish(const Hash128& hash, std::uint64_t size);
  // Stages a verified copy of the visible file `from`.
  Status stage_copy(const Hash128& hash, std::uint64_t size, std::string_view from);
  // Stages a verified copy of a file in versions/ or history/.
  Status stage_copy_version(const Hash128& hash);
  // Stages the verified result of applying `delta` to the visible file `base_path`.
  Status stage_delta(const Hash128& hash, std::uint64_t size, std::string_view base_path,
                     BytesView delta);
  // Moves a finished staging file to versions/.
  Status stage_to_version(const Hash128& hash);
  void stage_drop(const Hash128& hash);
  // Hands over the signature that the last stage_*() of the content has computed, or null.
  std::shared_ptr<const Signature> take_staged_signature(const Hash128& hash);

  // Encodes the file as a delta against the signature `base`. `own` is the file's own signature, or
  // null. Fails with Error::full above `max_bytes`, and with Error::busy if the file has changed.
  Result<Bytes> make_delta(std::string_view path, const Fingerprint& expect, const Signature& base,
                           const Signature* own, const Hash128& base_hash, const Hash128& hash,
                           std::size_t max_bytes);

  // Removes what a crash left in staging/, except the contents that `keep` accepts. Writes to
  // replaced files are reported by the next settle_retired(). A file that an unfinished swap had
  // moved aside goes back.
  void clean_staging(const std::function<bool(const Hash128&)>& keep);
  // Makes everything applied so far survive a power loss.
  Status sync();
  FileSystem& file_system();
  ~Folder();

  struct Impl;  // see impl.h

 private:
  explicit Folder(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace syncline
