#pragma once
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include "protocol/subtree.h"
#include "tests/memory_disk/file_system_memory.h"

// The ground truth for the checkers: what applications did, and what the trees show. Nothing here
// knows about records, version vectors or merging.
namespace syncline::sim {

// The content of a path, without its mtime.
struct State {
  FileType type = FileType::file;
  std::size_t content = 0;  // files: History::content()
  std::uint32_t mode = 0;   // files and directories
  std::string target;       // symlinks
  auto operator<=>(const State&) const = default;
};

// One path of a tree.
struct Shown {
  State state;
  std::int64_t mtime_ns = 0;
  std::uint64_t inode = 0;
  std::int64_t ctime_ns = 0;
  std::uint32_t mode = 0, uid = 0;  // as on the disk
};
using Tree = std::map<std::string, Shown>;  // without the root and without .syncline

// One change to one path on one node, by an application, an administrator or a power loss.
struct Write {
  std::size_t id = 0;
  std::uint64_t at_us = 0;
  std::size_t node = 0;
  std::string path;
  std::optional<State> before;  // What the writer saw at the path.
  std::optional<State> after;   // nullopt: a removal
  bool forgiven = false;        // May be missing, after a power loss for example.
  bool lost = false;            // Its own node lost it; others may still have it.
  bool unfinished = false;      // The file is still open, so it is no version yet.
  bool durable = false;         // Synced to its node's disk and index.
  bool exposed = false;         // Not durable when its node lost power.
  bool unsynced = false;        // Exposed, and no other node had it at a power loss.
  bool racing = false;          // Raced with an apply, whose mode may win.
  // Removes a file that the node had applied, but not recorded, when it was killed.
  bool of_untold = false;
  bool by_crash = false;     // The effect of a power loss, not of a writer.
  bool unpublished = false;  // Made in a receive-only folder.
  // Made while the node was down, paused or not publishing. It is published later.
  bool unwatched = false;
  // MemoryFileSystem::changes after this write; 0 if the write did not go through the disk.
  std::uint64_t change = 0;
  bool unheard = false;   // The node knew no version of the path.
  bool restored = false;  // An administrator restored it from a conflict.
  // A restored disk image has this write and its index does not, so it is published again.
  bool imaged_untold = false;
  bool only_attributes = false;  // A chmod, a chown or a touch.
};

class History {
 public:
  // Interns `bytes`: equal bytes get the same number.
  std::size_t content(const std::string& bytes);
  // Interns shared bytes, with a cache by address.
  std::size_t content(const std::shared_ptr<const std::string>& bytes);
  const std::string& bytes(std::size_t content) const { return *contents_.at(content); }

  // In a cluster with Windows nodes a writer may not see modes, so a State has none. A chmod then
  // counts like a touch, and windows_checkers.h judges the modes.
  bool with_modes = true;
  std::uint32_t state_mode(std::uint32_t mode) const { return with_modes ? mode : 0; }

  void set_racing(bool on) { racing_ = on; }
  void set_unwatched(bool on) { unwatched_ = on; }
  // Marks the time in which a node does not watch its folder, and so misses intermediate versions.
  void set_away(std::size_t node, bool on) {
    if (on) {
      away_[node] = writes_.size();
    } else {
      away_.erase(node);
    }
  }
  void set_receive_only(std::size_t node) { receive_only_.insert(node); }
  // Records that an administrator reverted the local changes at `path`.
  void reverted(std::size_t node, const std::string& path);
  // Records that the node has carried out the revert. Until then, moving the reverted file away and
  // back does not count as a write.
  void revert_ended(std::size_t node, const std::string& path) { reverting_.erase({node, path}); }
  // Records a kill -9. `untold` lists the paths whose applies the index had not recorded.
  void killed(std::size_t node, std::set<std::string> untold) {
    untold_[node] = std::move(untold);
    killed_at_[node] = writes_.size();
    forgotten_.erase(node);
  }
  // Records a start after a power loss. A version that the node has forgotten may then win over a
  // new write, if the node's clock is behind.
  void started_forgetful(std::size_t node, std::uint64_t at_us) {
    forgotten_[node] = {at_us, untold_[node]};
  }
  // Records that the node has observed `path`, so that it can notice a removal there.
  void told(std::size_t node, const std::string& path) { untold_[node].erase(path); }
  void wrote(std::uint64_t at_us, std::size_t node, const std::string& path,
             std::optional<State> before, std::optional<State> after, std::uint64_t change = 0);
  void last_changed_only_attributes() { writes_.back().only_attributes = true; }
  // Excuses the last write: the clock was set back, and the write changed no timestamp.
  void left_no_trace(std::size_t node, const std::string& path) {
    if (!writes_.empty() && writes_.back().node == node && writes_.back().path == path)
      writes_.back().forgiven = true;
  }
  void restored(std::uint64_t at_us, std::size_t node, const std::string& path,
                std::optional<State> before, State after) {
    wrote(at_us, node, path, std::move(before), std::move(after));
    writes_.back().restored = true;
  }
  // Records that a file was truncated in order to be rewritten.
  void begun(std::uint64_t at_us, std::size_t node, const std::string& path,
             std::optional<State> before);
  // Allows these incomplete bytes to be visible on `node`, and nowhere else.
  void half_written(std::size_t node, const std::string& path, const std::string& bytes);
  // Records that a power loss turned `before` into `after`. `first_lost` numbers the first change
  // to names that the disk lost.
  void lost_power(std::uint64_t at_us, std::size_t node, const std::string& path,
                  std::optional<State> before, std::optional<State> after,
                  std::uint64_t first_lost);
  using Known = std::function<bool(const Write& write)>;
  // Records a sync of the disk and the index. Writes for which `is_recorded` holds become durable.
  void synced(std::size_t node, const Known& is_recorded);
  // Records a power loss. Writes that are neither durable nor known to others may be lost.
  void power_failed(std::size_t node, const Known& others_know);
  // Allows an application's file that a power loss left in staging. The next start puts it back.
  void torn(std::string name, std::size_t content) { torn_.insert({std::move(name), content}); }
  // Tells whether a node knows any version of `path`. The Simulator sets it.
  std::function<bool(std::size_t node, const std::string& path)> has_heard_of;
  // Records that `node` lost the writes that `is_lost` selects. Excuses those not `known` anywhere.
  void lose(std::size_t node, const std::function<bool(const Write& write)>& is_lost,
            const Known& known);
  // Records that the disk of `node` is back at the moment when `since` writes had been made.
  void set_back(std::size_t node, std::size_t since, const Known& known);
  // Records that folder and index of `node` are not equally far. Until mark_verified(), what only
  // this node has written may lose to older versions. It must be listed then, unless its bytes are
  // old.
  void mark_unverified(std::size_t node, const Known& others_know);
  void mark_verified(std::size_t node) { unverified_.erase(node); }
  void imaged_untold(const std::string& path, const State& state);
  // Records that an administrator dropped or restored a conflict, so its loser may be discarded.
  void let_go(const std::string& path, const State& state) { let_go_.insert({path, state}); }

  const std::vector<Write>& writes() const { return writes_; }
  // Returns whether `state` is what `write` has made, or what the path's chmods may make of that.
  // Any chmod may take its rights away. Only a chmod of the same bytes may add some, or of as many:
  // an apply sets the mode of an edit that has kept size and mtime, if nobody has read it yet.
  bool may_become(const Write& write, const State& state) const;
  // Returns whether the path's earlier content had been removed before `write`.
  bool was_removed_before(const Write& write) const;
  // Returns whether the same node had written an equal version earlier.
  bool was_made_before(const Write& write) const;
  // Records a node's report that it fell back to the version that it has, which may be an old one.
  // Either the latest bytes are lost everywhere, or a directory could not be put back.
  void stands_instead(std::string path) { stand_ins_.insert(std::move(path)); }
  bool has_stand_in(const std::string& path) const;  // Also true below such a path.
  bool is_let_go(const Write& write) const;
  // Returns whether `state` was written at `path` on any node, or is being written on `node`.
  bool may_show(std::size_t node, const std::string& path, const State& state) const;
  // Returns whether `state` was written completely at `path` on any node.
  bool was_written(const std::string& path, const State& state) const;
  // Returns whether a power loss may have destroyed the only copy of a version that `is` matches.
  bool may_be_gone(const std::string& path,
                   const std::function<bool(const std::string& bytes)>& is) const;
  std::string describe(const std::optional<State>& state) const;

 private:
  bool is_forgotten(std::uint64_t at_us, std::size_t node, const std::string& path) const;
  void mark_unverified(Write& write) const;

  std::unordered_map<std::string, std::size_t> numbers_;
  struct Numbered {
    std::shared_ptr<const std::string> bytes;  // Keeps the address from being reused.
    std::size_t number = 0;
  };
  std::unordered_map<const std::string*, Numbered> known_;
  std::vector<const std::string*> contents_;
  std::vector<Write> writes_;
  bool racing_ = false, unwatched_ = false;
  std::set<std::size_t> receive_only_, unverified_;
  std::map<std::pair<std::size_t, std::string>, State> reverting_;  // The reverted states.
  std::map<std::size_t, std::size_t> away_;  // node -> writes made before it left
  std::map<std::size_t, std::set<std::string>> untold_;
  struct Forgotten {
    std::uint64_t since_us = 0;
    std::set<std::string> paths;
  };
  std::map<std::size_t, Forgotten> forgotten_;    // until the node has caught up
  std::map<std::size_t, std::size_t> killed_at_;  // by number of writes
  std::set<std::pair<std::string, State>> let_go_;
  std::set<std::string> stand_ins_;
  std::set<std::tuple<std::string, FileType, std::size_t, std::string>>
      showable_;  // path, type, content, target
  std::set<std::tuple<std::size_t, std::string, std::size_t>> half_written_;
  std::set<std::pair<std::string, std::size_t>> torn_;  // last part of the path, content
};

// Reads a disk without triggering its faults, hooks or counters.
Tree read_tree(MemoryFileSystem& disk, History& history);
std::optional<Shown> read_path(MemoryFileSystem& disk, History& history, const std::string& path);

// Returns whether `part` is `whole` torn by a power loss: truncated, or with zeros for some bytes.
bool is_torn(const std::string& part, const std::string& whole);

std::string join(const std::string& directory, const std::string& name);

}  // namespace syncline::sim
