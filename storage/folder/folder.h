#pragma once
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "protocol/content_hash.h"
#include "protocol/delta/signature.h"
#include "protocol/problem_kind.h"
#include "protocol/record.h"
#include "storage/disk/file_system.h"

namespace syncline {

class HistoryFiles;
class IgnoreRules;
class Staging;
class VersionFiles;

// The result of reading one path.
struct Observation {
  enum class State : std::uint8_t {
    unchanged,  // equal to what the caller knew
    present,    // new or possibly changed; `disk` describes it
    absent,
    busy,         // being written: read it again later
    unsupported,  // a device, socket, FIFO or overlong name; see `problem`
    failed,       // the read has failed; `problem` says why
  };
  State state = State::absent;
  std::string path;
  DiskState disk;
  // The type of a path that could not be read or listed. FileType::other if that is not known.
  FileType type = FileType::other;
  // Set by the caller: the type is unknown because the path's directory lacks search permission.
  bool is_in_closed_directory = false;
  // For an absent access rule (see protocol/access_rule.h): its directory has gone, too. The caller
  // also sets this if that directory has been made anew.
  bool is_directory_gone = false;
  // Set by the caller: an application closed the file after writing.
  bool written = false;
  // True if the system cannot tell whether an application is writing this file.
  bool unguarded = false;
  // The bytes, if the file was read and has at most limits::inline_content_bytes.
  std::optional<SharedBytes> content;
  // The block signature for deltas. Set if the file was read, has at least
  // limits::signature_min_file_bytes, and is_delta_likely().
  std::shared_ptr<const Signature> signature;
  // A message for the administrator. With State::present, it says which attributes cannot be
  // synced.
  std::string problem;
  ProblemKind problem_kind = ProblemKind::unsupported_file;
  // Set by the caller, with ProblemKind::private_directory: the directory at or above `path` that
  // only root may enter. Empty if it has been opened since the read.
  std::string private_directory;
  // Set by observe_moved(): the old path, if nothing is there any more.
  std::string vacated;
  // Set by the caller: when the file watcher reported the removal of an absent path, or of
  // `vacated`. In milliseconds since 1970.
  std::optional<std::uint64_t> removed_ms;
  std::uint64_t read_bytes = 0;  // the size of the file, if reading its bytes had begun
  std::uint32_t links = 1;       // the number of hard links of a file that is `present`
};

// A path and its last observed state.
struct KnownFile {
  std::string path;
  DiskState disk;
};

// How Folder::observe() reads. Sizes and timestamps are compared with what the caller knows.
enum class Reading : std::uint8_t {
  if_changed,  // hashes a file if it differs
  always,      // hashes a file in any case
  new_file,    // like `always`, but opens the file without a stat first, which is faster
  // For a file of which only the attributes were reported as changed. Keeps the known hash if
  // inode, size and mtime are the same.
  attributes,
};

// Is called on the reading thread whenever Folder::observe() has hashed another `bytes` of a large
// file. If it returns false, the read ends with State::busy.
using OnHashed = std::function<bool(std::uint64_t bytes)>;

// The sources from which an *apply* (a call of Folder::apply()) can take the new entry. FromStaging
// consumes the *staged* file with the content's hash: a complete, verified file in the private
// directory staging/. It is also the value for entries that need no source, such as directories.
struct FromStaging {};
// MovedFile and MovedDirectory rename an existing entry to the path, which must be vacant. If the
// entry differs from its known state, or is in use, it stays and the outcome is `no_content`.
struct MovedFile : KnownFile {};
struct MovedDirectory : KnownFile {
  std::shared_ptr<const std::vector<KnownFile>> inside;  // everything below it, by old path
};
using ApplySource = std::variant<FromStaging, SharedBytes, MovedFile, MovedDirectory>;

// What becomes of the file that an apply replaces or removes.
enum class Keep : std::uint8_t { nothing, for_conflict, in_history };

// Asks for one version to be made visible at a path.
struct ApplyRequest {
  std::string path;
  Content content;   // Kind::deleted removes the path
  DiskState expect;  // what the index records; anything else gives Outcome::changed
  ApplySource source{};
  Keep keep = Keep::nothing;
  // If an application's write races with the apply, restores that write and returns
  // Outcome::changed. For receive-only folders, which cannot replicate such a write as a version of
  // their own.
  bool yields = false;
  // True if the apply does not wait for an fsync. The file that it replaces or removes then stays
  // in staging until the next Folder::sync(), so that Folder::undo_forgotten() can put it back
  // after a power loss. can_undo_at() must be true for the request's paths.
  bool undoable = false;
  // Missing parents are made only below this directory. If it is missing itself, an application has
  // removed it, and the outcome is Outcome::blocked with `lacks_parent`.
  std::string existing_parent{};
  // The attributes of the parents that may be missing. Any other gets implicit_directory().
  std::map<std::string, Content> parents{};
  // For a directory that is removed or replaced: the removals of the access rules in it. They are
  // carried out only if nothing else is left in the directory, and only if the directory goes.
  std::vector<ApplyRequest> rules{};
  // For the removal of an access rule from a directory that stays. If these rules exclude a file
  // below that directory, the access rule stays, and the outcome is Outcome::not_empty.
  std::shared_ptr<const IgnoreRules> stays_for_ignored{};

  bool moves_directory() const { return std::holds_alternative<MovedDirectory>(source); }
  // Returns the old path of a rename and its state; null for any other request.
  const KnownFile* moved() const {
    if (const auto* file = std::get_if<MovedFile>(&source)) return file;
    return std::get_if<MovedDirectory>(&source);
  }
};

// True if an apply at this path can be `undoable`. The path must be short enough to be recorded in
// the name of a staging file.
bool can_undo_at(std::string_view path);

// The result of Folder::apply().
struct ApplyResult {
  enum class Outcome : std::uint8_t {
    applied,      // `disk` is the new state
    changed,      // the path differs from `expect` and was not touched: observe it
    busy,         // the file is being written and was not touched
    not_empty,    // a directory, or an access rule, must stay for the entries in it
    blocked,      // the parent is missing or is not a directory
    no_content,   // the bytes are not staged, or have another hash
    full,         // the disk has no space
    unsupported,  // the file system cannot hold this path
    failed,       // any other error; `problem` describes it
    vacated,      // the old entry is gone, but the new one could not take its place: observe it
  };
  Outcome outcome = Outcome::failed;
  DiskState disk;
  // What an application wrote after we had checked the old entry, and before we exchanged it for
  // the new one. The index does not know this version yet. A file's bytes are kept under versions/.
  std::optional<DiskState> displaced;
  // The new fingerprint (inode, size and timestamps) of the source, if a rename was begun and
  // undone.
  std::optional<Fingerprint> given_back;
  std::vector<KnownFile> made_parents;  // missing directories that were made, outermost first
  bool lacks_parent = false;            // see ApplyRequest::existing_parent
  std::vector<ApplyResult> rules;       // one for each of ApplyRequest::rules
  // With Outcome::unsupported: an entry whose name differs only in spelling, such as case, is in
  // the way.
  bool name_taken = false;
  bool locked_out = false;  // With Outcome::failed: the node's user may not write to the directory.
  // With Outcome::applied: the new directory is there, but its chmod has failed. See `problem`.
  bool lacks_mode = false;
  std::string problem;
  ProblemKind problem_kind = ProblemKind::stuck_path;  // classifies `problem`
};

// A version, not yet in the index, that an application wrote through an old descriptor, after we
// had replaced or deleted the file. The bytes are kept under versions/.
struct OrphanedWrite {
  std::string path;  // may be "" after a crash: then find the path by the two hashes
  Hash128 replaced;  // the content before the write
  Hash128 by;        // the content that we put at the path; zero for a deletion
  DiskState disk;
};

// The progress of a download into staging.
struct StageProgress {
  // how many bytes from the start of the file have arrived without a gap
  std::uint64_t have_bytes = 0;
  // The begin and the end of each piece that has arrived beyond those. A restart forgets them.
  std::vector<std::pair<std::uint64_t, std::uint64_t>> later{};
};

// A synced folder, through which the node applies all versions to its tree. Its working files are
// in a separate directory, the *store*, which has the subdirectories staging/, versions/ and
// history/ (see FORMAT.md). Paths are canonical and relative to the root; offsets and sizes are in
// bytes. Calls block on the disk and pass on the errors of FileSystem.
//
// Thread-safe, provided that no two calls change the same path or hash at once.
class Folder {
 public:
  struct Identity {
    ClusterId cluster;
    FolderId folder = 1;
    bool operator==(const Identity&) const = default;
  };

  // Fails with Error::refused if the marker file `.syncline/folder` is missing or names another
  // identity. `fs` must outlive the Folder.
  static Result<std::unique_ptr<Folder>> open(FileSystem& fs, const HashKey& key,
                                              const Identity& identity);

  // Sets which attributes are replicated besides modes and times; by default there are none. With
  // `strict`, each file is fsynced before it becomes visible. Call this only while no read or apply
  // runs.
  void configure(const AttributeOptions& attributes, bool strict = false);
  const DiskTraits& traits() const;

  // Checks that the root directory and the marker file are in place. Call this before concluding
  // that a missing file was deleted, because the disk may just have been unmounted.
  Status check_marker();

  // Returns for each path whether the disk still matches its known state. Costs one stat each.
  std::vector<bool> are_unchanged(const std::vector<KnownFile>& known);
  Observation observe(std::string_view path, const DiskState& known,
                      Reading reading = Reading::if_changed, const OnHashed& on_hashed = {});
  // Like observe(), for a path that was renamed from `from`. Does not hash a file that still
  // matches `known`.
  Observation observe_moved(std::string_view path, const std::string& from, const DiskState& known);

  // Makes a version visible. Readers see the old version or the new one, never a part. A file that
  // replaces another is synced first, unless the request is `undoable`; for a staged file the
  // caller must have done that.
  ApplyResult apply(const ApplyRequest& request);
  // Fails with Error::unsupported if the disk takes an existing name for this one, as a
  // case-insensitive disk does with `A.jpg` and `a.jpg`.
  Status check_name(std::string_view path);
  // Replaced files are *retired*: kept for a grace period, in case an application still writes to
  // them. This checks those whose period is over, or all with `at_once`, and returns the writes
  // that it finds. Call it every second while retired_count() > 0, but not during clean_staging().
  std::vector<OrphanedWrite> settle_retired(bool at_once = false);
  std::size_t retired_count() const;

  // Reads up to limits::message_bytes of a visible file. Fails with Error::busy if the file differs
  // from `expect`.
  Result<SharedBytes> read(std::string_view path, const Fingerprint& expect, std::uint64_t offset,
                           std::size_t size);
  // The three parts of the store. They live as long as the Folder.
  Staging& staging();
  VersionFiles& versions();
  HistoryFiles& history();

  // Encodes the file as a delta against the signature `base`. `own` is the file's own signature, or
  // null. Fails with Error::full above `max_bytes`, and with Error::busy if the file has changed.
  Result<Bytes> make_delta(std::string_view path, const Fingerprint& expect, const Signature& base,
                           const Signature* own, const Hash128& base_hash, const Hash128& hash,
                           std::size_t max_bytes);

  // Undoes the undoable applies that the index has lost in a power loss, because their new files
  // may be incomplete. `known_inode` returns the inode of the file that the index has at a path, or
  // 0. Call this only after a power loss, before clean_staging(). Returns the number of files that
  // were put back.
  std::size_t undo_forgotten(const std::function<std::uint64_t(const std::string&)>& known_inode);
  // Removes what a crash left in staging/, except the contents that `keep` accepts. Writes to
  // replaced files are reported by the next settle_retired(). A file that an unfinished apply had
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
