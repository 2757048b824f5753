#pragma once
#include "node/daemon/folders/folders.h"

namespace syncline {

// Returns the ignore pattern that matches this path. A line break can only be matched by '?'.
std::string literal_pattern(const std::string& path);

// Resolves the paths of all commands. Their forms are: absolute; FOLDER or FOLDER/PATH, by
// the folder's name; or relative to the folder `name` (empty: the first), which "./" enforces.
class CommandPaths {
 public:
  // Which absolute paths that lead to a folder's root, perhaps by a symlink, stand for the folder.
  // `named_alike`: those that end in its name. A hacked site can turn the path of one of its files
  // into such a symlink, so `any` is only for commands to which the whole folder does no harm.
  enum class Aliases : std::uint8_t { named_alike, any };

  CommandPaths(ReplicaDriver& driver, const Folders& folders,
               Aliases aliases = Aliases::named_alike)
      : driver_(driver), folders_(folders), aliases_(aliases) {}

  // The path of a folder's root is "". Error::invalid: the path has two meanings, and both exist,
  // or it leads to a folder's root under another name.
  Result<Folders::Location> locate(const std::string& name, const std::string& path) const;
  // Like locate(), for programs: the first name of a relative path is never that of a folder.
  Result<Folders::Location> locate_literal(const std::string& name, const std::string& path) const;
  // Like locate(), but refuses a folder's root.
  Result<Folders::Location> locate_entry(const std::string& name, const std::string& path) const;
  // Locates the argument of --as, for a copy of the path `original` in the folder `name`. A bare
  // name stays in the original's directory, because that may be all that keeps the file private.
  Result<Folders::Location> locate_copy(const std::string& name, const std::string& original,
                                        const std::string& as) const;
  // Returns the known path at and below which all matches of the pattern are, or "".
  std::string scope_of(const std::string& name, const std::string& pattern) const;
  // Returns a pattern as in .synclineignore in the place of the path. A known path is taken
  // literally, and a pattern that names its folder is anchored.
  Result<Folders::Location> locate_pattern(const std::string& name,
                                           const std::string& pattern) const;
  // True if this node has a version, a tombstone or a past at the path.
  bool is_known(const Folders::Location& place) const;

 private:
  Result<Folders::Location> locate_absolute(const std::string& name, const std::string& path) const;
  Result<Folders::Location> locate_relative(const std::string& name, const std::string& path) const;

  ReplicaDriver& driver_;
  const Folders& folders_;
  const Aliases aliases_;
};

}  // namespace syncline
