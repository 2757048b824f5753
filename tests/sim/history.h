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

#include "storage/disk/file_system_memory.h"

// The truth that the checkers judge by: what applications did and what trees show, seen from
// outside. Nothing here knows of records, vectors or merging.
namespace syncline::sim {

// What is at a path, without its mtime: what a user would call "the same".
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
};
using Tree = std::map<std::string, Shown>;  // without the root and without .syncline

// One thing that an application (or an administrator, or a loss of power) did to one path of one
// node's tree.
struct Write {
  std::size_t id = 0;
  std::uint64_t at_us = 0;
  std::size_t node = 0;
  std::string path;
  std::optional<State> before;  // what the writer had before his eyes
  std::optional<State> after;   // nullopt: a removal
  bool forgiven = false;        // a loss of power took it, as it may
  bool lost = false;            // or would have, had nobody else known of it
  bool unfinished = false;      // a file is being written: nothing is there until it is closed
  bool durable = false;         // on its node's disk and in its index, synced both
  bool exposed = false;         // it was not when the power of its node failed: others may have it
  bool unsynced = false;        // and at that moment, or when the next one failed, nobody had
  bool racing = false;          // in the midst of an apply: the mode may come out as the other's
  bool of_untold =
      false;  // a removal of what an apply had made as the node was killed: it cannot know
  bool by_crash = false;     // nobody wrote it: the disk shows it after a loss of power
  bool unpublished = false;  // in a folder that only receives
  bool unwatched =
      false;  // the node was down, or its folder paused or publishing nothing: it is told later
  std::uint64_t change =
      0;  // of the disk, its last one (MemoryFileSystem::changes); 0: not by way of this disk
  bool unheard = false;   // the node knew of nothing that had ever been at the path
  bool restored = false;  // by an administrator, from the conflicts: that others list those bytes
                          // does not tell them
  bool imaged_untold =
      false;  // a restored image has it, and the index with it does not: it is published once more
};

class History {
 public:
  std::size_t content(const std::string& bytes);  // the same number for the same bytes
  // Same, for bytes that are asked for again and again.
  std::size_t content(const std::shared_ptr<const std::string>& bytes);
  const std::string& bytes(std::size_t content) const { return *contents_.at(content); }

  void set_racing(bool on) { racing_ = on; }
  void set_unwatched(bool on) { unwatched_ = on; }
  // The node does not look at its folder: what it had seen of what is done there meanwhile it will
  // not know.
  void set_away(std::size_t node, bool on) {
    on ? void(away_[node] = writes_.size()) : void(away_.erase(node));
  }
  void set_receive_only(std::size_t node) { receive_only_.insert(node); }
  // An administrator gave up what was done here on this node.
  void reverted(std::size_t node, const std::string& path);
  // The node has come to it. Until then who takes away what was given up and brings it back has
  // done nothing: it is that very file.
  void revert_ended(std::size_t node, const std::string& path) { reverting_.erase({node, path}); }
  // The node is killed, and what it made at these paths it has not been told.
  void killed(std::size_t node, std::set<std::string> untold) {
    untold_[node] = std::move(untold);
    killed_at_[node] = writes_.size();
    forgotten_.erase(node);
  }
  // It has just started after a loss of power: who overwrites what it does not know any more may
  // see that win, if his clock is behind.
  void started_forgetful(std::size_t node, std::uint64_t at_us) {
    forgotten_[node] = {at_us, untold_[node]};
  }
  // Now it has: it can know of a removal.
  void told(std::size_t node, const std::string& path) { untold_[node].erase(path); }
  void wrote(std::uint64_t at_us, std::size_t node, const std::string& path,
             std::optional<State> before, std::optional<State> after, std::uint64_t change = 0);
  // By a clock that was set back every stamp is as it was before the last write.
  void left_no_trace(std::size_t node, const std::string& path) {
    if (!writes_.empty() && writes_.back().node == node && writes_.back().path == path)
      writes_.back().forgiven = true;
  }
  void restored(std::uint64_t at_us, std::size_t node, const std::string& path,
                std::optional<State> before, State after) {
    wrote(at_us, node, path, std::move(before), std::move(after));
    writes_.back().restored = true;
  }
  // A file is opened to be written anew: what it held is gone.
  void begun(std::uint64_t at_us, std::size_t node, const std::string& path,
             std::optional<State> before);
  // A file in the course of being written: may be seen on that node, and nowhere else.
  void half_written(std::size_t node, const std::string& path, const std::string& bytes);
  // The power of `node` failed, and the disk shows `after` where `before` was. `first_lost`: names
  // are as they were before this change.
  void lost_power(std::uint64_t at_us, std::size_t node, const std::string& path,
                  std::optional<State> before, std::optional<State> after,
                  std::uint64_t first_lost);
  using Known = std::function<bool(const Write& write)>;
  // The disk of `node` was synced, and then its index, which knew of these.
  void synced(std::size_t node, const Known& is_recorded);
  // The power of `node` failed. Of what was not durable nothing is promised that nobody else has.
  void power_failed(std::size_t node, const Known& others_know);
  // Left in staging by a loss of power: an application's file, or one in its directory, that the
  // next start puts back where it was.
  void torn(std::string name, std::size_t content) { torn_.insert({std::move(name), content}); }
  // The node does not know any more what its applications did where `is_lost`. Once nobody does
  // (`known`), it never was.
  std::function<bool(std::size_t node, const std::string& path)>
      has_heard_of;  // set by who has the nodes
  void lose(std::size_t node, const std::function<bool(const Write& write)>& is_lost,
            const Known& known);
  // The disk of `node` is that of an earlier moment again, when `since` writes had been made.
  void set_back(std::size_t node, std::size_t since, const Known& known);
  void imaged_untold(const std::string& path, const State& state);
  // An administrator dropped or restored a conflict: the version needs no keeping any more.
  void let_go(const std::string& path, const State& state) { let_go_.insert({path, state}); }

  const std::vector<Write>& writes() const { return writes_; }
  bool was_removed_before(const Write& write) const;  // what was at the path before it
  bool was_made_before(
      const Write& write) const;  // its like, on the same node: what is known may be of that
  // The latest bytes are nowhere, or an application's directory could not be put back, as a node
  // has said: what it has stands instead, and that may be older than what others have seen go.
  void stands_instead(std::string path) { stand_ins_.insert(std::move(path)); }
  bool has_stand_in(const std::string& path) const;  // or something above it
  bool is_let_go(const Write& write) const;
  // Somebody closed this content at this path, on some node, or is writing it on this one.
  bool may_show(std::size_t node, const std::string& path, const State& state) const;
  // Same, for what may be kept, restored, or seen on other nodes: only whole versions.
  bool was_written(const std::string& path, const State& state) const;
  // A loss of power took a version of this path with these bytes, perhaps before anybody else had
  // them.
  bool may_be_gone(const std::string& path,
                   const std::function<bool(const std::string& bytes)>& is) const;
  std::string describe(const std::optional<State>& state) const;

 private:
  bool is_forgotten(std::uint64_t at_us, std::size_t node, const std::string& path) const;

  std::unordered_map<std::string, std::size_t> numbers_;
  struct Numbered {
    std::shared_ptr<const std::string> bytes;  // held, so that nobody else gets its address
    std::size_t number = 0;
  };
  std::unordered_map<const std::string*, Numbered> known_;
  std::vector<const std::string*> contents_;
  std::vector<Write> writes_;
  bool racing_ = false, unwatched_ = false;
  std::set<std::size_t> receive_only_;
  std::map<std::pair<std::size_t, std::string>, State> reverting_;  // what was given up
  std::map<std::size_t, std::size_t> away_;                         // since so many writes
  std::map<std::size_t, std::set<std::string>> untold_;
  struct Forgotten {
    std::uint64_t since_us = 0;
    std::set<std::string> paths;
  };
  std::map<std::size_t, Forgotten> forgotten_;    // until the members have told
  std::map<std::size_t, std::size_t> killed_at_;  // by number of writes
  std::set<std::pair<std::string, State>> let_go_;
  std::set<std::string> stand_ins_;
  std::set<std::tuple<std::string, FileType, std::size_t, std::string>>
      showable_;  // path, type, content, target
  std::set<std::tuple<std::size_t, std::string, std::size_t>> half_written_;
  std::set<std::pair<std::string, std::size_t>> torn_;  // last part of the path, content
};

// Reads a disk behind the node's back: no fault, hook or count is touched.
Tree read_tree(MemoryFileSystem& disk, History& history);
std::optional<Shown> read_path(MemoryFileSystem& disk, History& history, const std::string& path);

bool is_below(std::string_view path, std::string_view directory);  // or equal
std::string join(const std::string& directory, const std::string& name);

}  // namespace syncline::sim
