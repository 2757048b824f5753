#pragma once
#include "node/folder/folder_context.h"
#include "storage/folder/marker.h"

// The marker's mtime is the folder's *generation*. It advances after every change of the tree. The
// index holds the marker's inode, the last generation and the next one. The marker is advanced
// first, and a group commit syncs the folder first. So no crash leaves a folder with an older
// generation than the last. A generation is committed as the next one before it is used. So only a
// power loss leaves a newer one.
//
// Times are nanoseconds since 1970. Loop thread, except advance_marker(); the caller commits.
namespace syncline {

inline constexpr std::chrono::seconds kRsyncTime{1};  // rsync compares whole seconds

// What the index says of a folder's tree.
enum class TreeMark : std::uint8_t {
  none,      // any tree with a marker is the folder
  known,     // see known_generations()
  old,       // the tree counts as an old copy when it is opened next
  unsynced,  // a sync has failed
};
TreeMark tree_mark(const Index& index, FolderId id);
// Takes any mark but `known`.
void set_tree_mark(Index& index, FolderId id, TreeMark mark);

struct Generations {
  std::uint64_t inode = 0;
  std::int64_t last_ns = 0, next_ns = 0;
  bool operator==(const Generations&) const = default;
};
// Returns nullopt unless the mark is `known`.
std::optional<Generations> known_generations(const Index& index, FolderId id);
// False for the times that `touch` and `cp` leave.
bool has_generation(const Marker& marker);

// A generation that the next start expects, even after a kill.
class CommittedGeneration {
 public:
  // The only source of generations. Returns nullopt unless the index has committed the next one.
  static std::optional<CommittedGeneration> take(const Index& index, FolderId id);

  std::int64_t ns() const { return before_.next_ns; }
  const Generations& before() const { return before_; }

 private:
  explicit CommittedGeneration(const Generations& before) : before_(before) {}
  Generations before_;
};

// Advances the marker. Fails with Error::exists if it is not the one that `generation` follows:
// advancing would turn a backup's marker into the folder's. Any thread.
Result<Marker> advance_marker(FileSystem& fs, const FolderOptions& options,
                              const CommittedGeneration& generation);
// Records what the marker shows after it was dated `generation_ns`. Returns false if the disk has
// truncated that time. The next one is coarser then.
bool record_generation(Index& index, FolderId id, const Marker& marker, std::int64_t generation_ns,
                       std::int64_t now_ns);
// Moves the next generation into a later second than the last one. rsync would not restore the
// marker of a backup that has the same second.
void skip_to_next_second(Index& index, FolderId id);

// Advances the marker, and writes it anew if a program has removed or changed it. The caller knows
// that `fs` is the tree of the index, and has opened its store.
Status mark_tree_known(Index& index, FileSystem& fs, const FolderOptions& options);
// True if the marker is the file that mark_tree_known() has left.
bool is_marker_intact(const Index& index, FolderId id, const Result<Marker>& found);

}  // namespace syncline
