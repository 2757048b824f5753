#pragma once
#include <deque>
#include <functional>
#include <string>
#include <vector>

namespace syncline::core {

// The renames of directories that are not published yet. An application may go on renaming or
// removing the directories around such a rename, while the index still has the files under the
// first name. This class keeps track of where they are now, so that their new names are published
// before their old ones are deleted, and the peers can move their copies.
class DirectoryMoves {
 public:
  // What the index may have below `from` is now below `to` on the disk.
  struct Move {
    std::string from, to;
  };

  // Records a rename on the disk. Returns all moves that end at or below `to` now, outermost first.
  // If there are too many moves, the oldest are forgotten.
  std::vector<Move> add(const std::string& from, const std::string& to);
  // Forgets the moves for whose old name `is_published` returns true.
  void forget(const std::function<bool(const std::string& from)>& is_published);

  // True if `directory`, or a directory below it, has moved away.
  bool has_moved_from(const std::string& directory) const;
  // Returns the names that `path` may have had before the moves.
  std::vector<std::string> old_names(const std::string& path) const;

 private:
  std::deque<Move> moves_;  // oldest first
};

}  // namespace syncline::core
