#pragma once
#include "node/daemon/folders/folders.h"

namespace syncline {

// Returns the ignore pattern that matches this path. A line break can only be matched by '?'.
std::string literal_pattern(const std::string& path);

// Says that `given` has led to the folder's root in a way that the command does not accept.
Error whole_folder_refusal(const std::string& given, const LocalFolder& folder);

// What a command that destroys or undoes something applies to. No symlink can redirect it later.
struct Target {
  // How the argument has reached the folder's root, so that a command can ask or refuse.
  enum class Reach : std::uint8_t {
    below,              // it has not: it names something in the folder, or has wildcards
    named,              // the folder's name or directory; or "./" beside a folder's name
    current_directory,  // the folder's directory followed by "/."
    symlink,            // a symlink or mount with the folder's name that the site cannot have made
    implied,            // ".", or an unknown name that matches at any depth
  };
  LocalFolder* folder = nullptr;
  std::string path;       // canonical; "" for the root. All matches are at or below it.
  std::string pattern{};  // as in .synclineignore; "" selects all at and below `path`
  Reach reach = Reach::below;
};

// Resolves the paths of all commands. Their forms are: absolute; FOLDER or FOLDER/PATH, by
// the folder's name; or relative to the folder `name` (empty: the first), which "./" enforces.
// A path with a leading slash that is in no folder counts from the folder's root, if its first name
// is known there or has wildcards. Loop thread.
class CommandPaths {
 public:
  // Which absolute paths that lead to a folder's root, perhaps by a symlink, stand for the folder.
  // `trusted`: those that end in its name, and that no other user can redirect. A hacked site can
  // turn one of its paths into such a symlink, so `any` is only for commands that change nothing.
  enum class Aliases : std::uint8_t { trusted, any };
  // How pin() reads an argument. A path that this node knows is always taken literally.
  enum class Takes : std::uint8_t {
    path,
    path_or_wildcards,  // a pattern if it has wildcards
    pattern,            // always a pattern; a name without a slash matches at any depth
  };

  CommandPaths(ReplicaDriver& driver, const Folders& folders, Aliases aliases = Aliases::trusted)
      : driver_(driver), folders_(folders), aliases_(aliases) {}

  // Pins the target of rewind, restore, purge and revert. Fails like locate(), and with
  // Error::invalid for a malformed pattern.
  Result<Target> pin(const std::string& name, const std::string& given,
                     Takes takes = Takes::path) const;
  // Like pin(). But if neither `name` nor `given` names a folder, returns a target for each folder
  // in which `given` has a meaning. The list is never empty.
  Result<std::vector<Target>> pin_everywhere(const std::string& name, const std::string& given,
                                             Takes takes) const;
  // Returns a command's error for a path at which it has found nothing. Appends which known path
  // may have been meant, or else that other folders were not searched.
  Error with_hint(Error miss, const std::string& name, const std::string& given) const;
  // For a path that this node does not know: returns "did you mean 2026/a b.jpg in the folder
  // uploads?" for a spelling such as "/media/2026/a%20b.jpg?v=2", or "". Prefers the folder `name`.
  std::string suggestion_for(const std::string& given, const std::string& name = "") const;
  Result<ControlReply> describe(const LocateRequest& request) const;
  // The path of a folder's root is "". Error::invalid: the path has two meanings, and both exist,
  // or it leads to a folder's root by a symlink that is not trusted.
  Result<Folders::Location> locate(const std::string& name, const std::string& path) const;
  // Like locate(), for programs: the first name of a relative path is never that of a folder.
  Result<Folders::Location> locate_literal(const std::string& name, const std::string& path) const;
  // Like locate(), but refuses a folder's root.
  Result<Folders::Location> locate_entry(const std::string& name, const std::string& path) const;
  // Locates the argument of --as, for a copy of the path `original` in the folder `name`. A bare
  // name stays in the original's directory, because that may be all that keeps the file private.
  Result<Folders::Location> locate_copy(const std::string& name, const std::string& original,
                                        const std::string& as) const;
  // True if this node has a version, a tombstone or a past at the path.
  bool is_known(const Folders::Location& place) const;
  // True if `name` or `given` says which folder is meant.
  bool names_folder(const std::string& name, const std::string& given) const;
  // Returns the names of the folders that know `given`; none if it or `name` names a folder.
  std::vector<std::string> folders_knowing(const std::string& name, const std::string& given) const;

 private:
  Result<Folders::Location> locate_with_slash(const std::string& name,
                                              const std::string& path) const;
  std::string known_form_of(LocalFolder* folder, const std::string& path) const;
  std::string hint_for(const std::string& name, const std::string& given) const;
  Result<Target> as_pattern(Target target, const std::string& given) const;
  Result<Folders::Location> locate_absolute(const std::string& name, const std::string& path) const;
  Result<Folders::Location> locate_relative(const std::string& name, const std::string& path) const;

  ReplicaDriver& driver_;
  const Folders& folders_;
  const Aliases aliases_;
};

}  // namespace syncline
