#pragma once
#include <optional>
#include <string>

#include "node/replica/tree/tree.h"

namespace syncline::core {

// Returns the directory itself, or an ancestor if the name is so long that the index does not keep
// the paths below it together.
std::string listable_directory(std::string directory);

// Finds out whether this disk has the versions that a version vector covers, at and below one
// directory. Every command that claims that a server has many files relies on this one check, on
// that server: `drain`, `cluster leave`, `folder remove`, `verify`, and `wait` for a directory.
//
// Later changes do not delay the check, so it ends on a busy server, too.
class AppliedCheck {
 public:
  // The index must already have all that `vector` covers. An empty `directory` is the whole folder.
  AppliedCheck(const Env& env, const std::string& directory, VersionVector vector);

  // What keeps the disk different although nothing more is going to be applied.
  struct Differences {
    bool unsupported = false;  // this disk cannot hold some path
    bool unavailable = false;  // only a member that has vanished has some content
    bool held = false;         // a mode, an alarm, a mount or ignored files hold some path back
    bool any() const { return unsupported || unavailable || held; }
  };
  // Returns nullopt while versions have yet to be applied, even those that keep failing. Call it
  // again later in that case. Each call inspects a limited number of paths.
  std::optional<Differences> advance(Tree& tree);

 private:
  bool blocks(const Tree& tree, const std::string& path);
  bool has_passed_pending_paths(const Tree& tree);
  bool has_held_path(const Tree& tree) const;
  bool has_file_behind_mount(const FolderScope& folder) const;

  std::string directory_;
  VersionVector vector_;
  ChangeTicket upto_;  // the latest change that this node knew when the check began
  // The state of the current pass over the pending paths: the last one that it has got past,
  // whether it has had to wait for one, and what it has found.
  std::string cursor_;
  bool has_waited_ = false;
  Differences differences_;
};

}  // namespace syncline::core
