#pragma once
#include "node/folder/context/folder_context.h"
#include "storage/folder/marker.h"

// The mtime of a folder's *marker* file (.syncline/folder, which identifies the folder) is the
// folder's *generation*. It advances after every change of the folder's files. The index stores the
// marker's inode, the last generation and the next one. Comparing them with the marker shows
// whether the folder or the index was restored from a backup. Two rules keep a crash from looking
// like that:
//
// - The marker is advanced before the index records it, and is synced before the index. So no crash
//   leaves the marker older than the index's last generation.
// - The index commits a generation as the next one before the marker gets it. So only a power loss
//   can leave the marker newer than the index's next generation.
//
// Times are nanoseconds since 1970. Call all but advance_marker() on the loop thread. The caller
// commits the index.
namespace syncline {

inline constexpr std::chrono::seconds kRsyncTime{1};  // rsync compares whole seconds

// What the index knows about the directory tree at the folder's path.
enum class TreeMark : std::uint8_t {
  none,      // nothing yet: any directory with the folder's marker is accepted
  known,     // the marker's inode and generations: see known_generations()
  old,       // it is outdated: when it is opened next, its files lose to the cluster's
  unsynced,  // an fsync has failed, so files may be damaged: see failed_sync.h
};
TreeMark tree_mark(const Index& index, FolderId id);
// `mark` must not be `known`. Use mark_tree_known() for that.
void set_tree_mark(Index& index, FolderId id, TreeMark mark);

// What the index stores about the marker. `last_ns` is always less than `next_ns`.
struct Generations {
  std::uint64_t inode = 0;
  std::int64_t last_ns = 0, next_ns = 0;
  bool operator==(const Generations&) const = default;
};
// Returns nullopt unless tree_mark() is `known`.
std::optional<Generations> known_generations(const Index& index, FolderId id);
// True if the marker's mtime looks like a generation, which is a whole number of milliseconds. The
// times that `touch` and `cp` set almost never are.
bool has_generation(const Marker& marker);
// True if the marker is older than the last generation only because a backup program has read it.
// To hide that access, `cpio -oa`, `tar --atime-preserve` and others set a file's times to those
// that they have seen a moment before, and some cut them to whole seconds.
bool is_reset_by_backup(const Marker& marker, const Generations& known);
// Returns `ns` without its fraction of a second.
std::int64_t whole_seconds_of(std::int64_t ns);

// A generation that the index has committed as the next one. It is safe to write to the marker,
// because the node will expect it at its next start, even after kill -9.
class CommittedGeneration {
 public:
  // Returns the folder's next generation, or nullopt if the index has not committed it yet.
  static std::optional<CommittedGeneration> take(const Index& index, FolderId id);

  std::int64_t ns() const { return before_.next_ns; }
  const Generations& before() const { return before_; }

 private:
  explicit CommittedGeneration(const Generations& before) : before_(before) {}
  Generations before_;
};

// Sets the marker's mtime to `generation`. Fails with Error::exists if the marker's inode or mtime
// is not as the index expects, because advancing a backup's marker would hide the restore. May be
// called on any thread.
Result<Marker> advance_marker(FileSystem& fs, const FolderOptions& options,
                              const CommittedGeneration& generation);
// Records the marker's state after its mtime was set to `generation_ns`, and chooses the next
// generation. Returns false if the file system has truncated that time. The next generation is then
// coarse enough to be stored exactly.
bool record_generation(Index& index, FolderId id, const Marker& marker, std::int64_t generation_ns,
                       std::int64_t now_ns);
// Moves the next generation into a later second than the last one. rsync would skip the marker when
// restoring a backup from the same second, and the restore would go unnoticed.
void skip_to_next_second(Index& index, FolderId id);

// Advances the marker, and writes it anew if a program has removed or changed it. The caller must
// be sure that `fs` is the directory that the index describes, and must have called
// FileSystem::open_store().
Status mark_tree_known(Index& index, FileSystem& fs, const FolderOptions& options);
// True if the marker is the file that mark_tree_known() has left.
bool is_marker_intact(const Index& index, FolderId id, const Result<Marker>& found);

}  // namespace syncline
