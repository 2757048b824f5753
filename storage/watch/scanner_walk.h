#pragma once
#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include "protocol/error.h"
#include "protocol/ignore.h"
#include "protocol/problem_kind.h"
#include "storage/disk/file_system.h"

namespace syncline {

// One path found by a TreeWalk.
struct WalkEntry {
  enum class State : std::uint8_t {
    found,       // `stat` is valid. A directory's entries follow.
    unlistable,  // `stat` is valid, but the directory cannot be listed; see `problem`.
    unknown,     // The stat failed; see `problem`.
    elsewhere,   // A directory of another file system. It is never entered.
    closed,      // In a private directory of root's (see FileSystem). It is never entered.
    too_long,    // The path or name is too long, and is not entered; see `problem`.
  };
  State state = State::found;
  std::string path;
  FileStat stat;
  std::string problem;
  ProblemKind problem_kind = ProblemKind::unsupported_file;
  bool is_disk_error = false;  // `problem` may pass, unlike a lack of rights
};

// Walks `start` and all paths below it in the index's order: preorder, names sorted bytewise. With
// "" it walks the whole folder, without the root itself. Skips `.syncline`, ignored paths and paths
// that vanish meanwhile. Follows no symlink. Holds one listing per level. One thread.
class TreeWalk {
 public:
  // `ignore` may be null, and outlives this.
  TreeWalk(FileSystem& fs, std::string start, const IgnoreRules* ignore = nullptr);
  // Call it first. Fails only if `start` is the root and the root cannot be listed.
  Status open();
  // Returns the current entry, or null at the end. Valid until advance().
  const WalkEntry* current() const { return at_end_ ? nullptr : &current_; }
  void advance();
  // Returns the access rules (see protocol/access_rule.h) of the directories that the walk has
  // entered since the last call. It will come to them later, in their order.
  std::vector<std::string> take_access_rules() { return std::exchange(access_rules_, {}); }

 private:
  struct Level {
    std::string directory;
    std::vector<DirectoryItem> items;     // sorted
    std::vector<Result<FileStat>> stats;  // of the items from stats_begin on
    std::size_t next = 0, stats_begin = 0;
  };

  Status enter(std::string directory);
  bool next_item();
  void arrive(Result<FileStat> stat);

  FileSystem& fs_;
  std::string start_;
  const IgnoreRules* ignore_;
  std::vector<Level> levels_;
  std::vector<std::string> access_rules_;
  WalkEntry current_;
  bool at_end_ = false;
};

}  // namespace syncline
