#pragma once
#include <sys/types.h>

#include <cstddef>
#include <ctime>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "storage/disk/file_posix.h"
#include "storage/watch/watcher.h"
#include "storage/watch/watcher_inotify.h"
#include "storage/watch/watcher_tree.h"

namespace syncline {

// Keeps a watch on every directory of a folder. Linux only.
//
// Events describe the past. By the time "mkdir a" is read, a may have been renamed and created
// again. So an event is only a hint to recheck a name. The watch descriptor identifies a directory,
// because it belongs to the inode. A parent is verified that way before a name in it is looked up.
// If the parent has moved, later events say so, and it is then listed again. A directory is watched
// before it is listed, so that no change is missed.
class DirectoryWatches {
 public:
  using Id = WatchTree::Id;
  using Sink = Watcher::Sink;

  DirectoryWatches(posix::Fd root, InotifyCalls& calls);
  ~DirectoryWatches();
  // Watches the root and asks for all below it to be watched.
  Status start();

  const WatchTree& tree() const { return tree_; }
  // Checks what `name` in `parent` is now. A new directory is watched, and its entries are later
  // reported as `arrived`. A directory that is gone is forgotten.
  void recheck(Id parent, std::string_view name, const Sink& sink);
  // Records the rename of a watched directory. Returns false if the new name is already taken by
  // another directory.
  bool moved(int watch, Id parent, std::string_view name, const Sink& sink);
  // The kernel dropped the watch.
  void forgotten(int watch);
  // Queues a listing of the subtree at `id`. Only newly found directories cause events.
  void list_again(Id id) { queue_walk(id, WatchTree::Walk::again); }
  // See Watcher.
  void retry_unwatched();
  std::vector<std::string> unwatched_paths(std::size_t most) const;

  // Works on the queued listings for about `budget` entries. Returns true if work is left.
  bool walk(std::size_t budget, const Sink& sink);
  bool settled() const { return started_ && !has_listings(); }
  // True while the entries of a new directory have yet to be reported.
  bool lists_new_directory() const;
  const std::string& problem() const { return problem_; }
  bool is_at_limit() const { return is_at_limit_; }
  std::uint64_t unwatched() const { return tree_.unwatchable() + (starved_ ? 1 : 0); }

 private:
  struct Listing;  // a directory being listed
  struct Name {
    Id parent;
    std::string name;
    int parent_fd;
  };

  bool has_listings() const { return active_ || !new_queue_.empty() || !queue_.empty(); }
  void queue_walk(Id id, WatchTree::Walk walk);
  void starve(Id id, WatchTree::Walk walk, int error);
  posix::Fd open_verified(Id id);
  bool has_no_directory(const posix::Fd& directory) const;
  bool has_changed_since_start(int directory, const char* name) const;
  void recheck_in(const Name& at, WatchTree::Walk walk, const Sink& sink);
  void attach(const Name& at, const posix::Fd& directory, WatchTree::Walk walk, const Sink& sink);
  bool take_over(Id known, const Name& at, const Sink& sink);
  void cannot_watch(const Name& at, int error, WatchTree::Walk walk, const Sink& sink);
  void drop(Id id, const Sink& sink);
  void drop_at(const Name& at, const Sink& sink);
  void heal(Id id, WatchTree::Walk walk, int error, const Sink& sink);
  void open_next(const Sink& sink);
  std::size_t list_some(std::size_t budget, const Sink& sink);
  void list_entry(const std::string& directory, const char* name, FileType type, const Sink& sink);
  void finish_listing(const Sink& sink);

  posix::Fd root_;
  InotifyCalls& calls_;
  const dev_t device_;
  // The device, if the link count of a directory on it reveals the number of subdirectories.
  const std::optional<dev_t> counted_;
  timespec start_time_{};  // of start(), by the clock that dates files
  WatchTree tree_;
  std::deque<Id> queue_;      // to be listed; an id may be stale: its node's `walk` decides
  std::deque<Id> new_queue_;  // the same for new directories, which go first: they hold uploads
  std::unique_ptr<Listing> active_;
  std::uint32_t listings_ = 0;
  bool started_ = false;  // The first rescan event was sent.
  bool starved_ = false;  // Out of descriptors or memory; the next walk() retries.
  std::string problem_;
  bool is_at_limit_ = false;  // that is the problem
};

}  // namespace syncline
