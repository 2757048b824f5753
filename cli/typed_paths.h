#pragma once
#include <optional>

#include "cli/command.h"
#include "protocol/control/history.h"
#include "protocol/control/status.h"

namespace syncline {

inline constexpr const char* kPathHelp =
    "a path relative to the current directory; outside a folder, FOLDER/PATH or a path relative to "
    "the folder";

// How every command reads its paths. As in git, they are relative to the current directory if that
// is inside a folder. Blocks for one question to the node, at the first relative path.
class TypedPaths {
 public:
  // `folder` is the name from --folder, or "".
  TypedPaths(const Context& context, std::string folder)
      : home_(context.home), folder_(std::move(folder)) {}

  // Makes `path` absolute if it begins in a folder, or leads into one. Leaves any other path to the
  // node: see node/daemon/folders/command_paths.h. Fails if the node does not answer.
  Status resolve(std::string& path);
  // The same for the argument of --as. Leaves a bare name to the node, which puts the copy beside
  // the original.
  Status resolve_copy(std::string& path);
  // The same for a path or a pattern. '*.jpg' matches at any depth below the current directory.
  Status resolve_pattern(std::string& pattern);
  // Resolves `path` once and for all, for a command that destroys or undoes something: asks the
  // node what it means, and replaces `folder` and `path` by a form that no symlink can redirect
  // later.
  Result<LocateReply> pin(std::string& folder, std::string& path);
  // For a resolved path at which a command has found nothing: asks the node which one may have been
  // meant. Returns a line for printing, or "".
  std::string hint_line(const std::string& path) const;
  // For a command that only reads: calls `show` with each folder in which the node knows a resolved
  // path, below a heading, or else once with the name from --folder. JSON has room only for the
  // first. Returns the worst exit status.
  int search(const std::string& path, bool json,
             const std::function<int(const std::string& folder)>& show) const;

 private:
  const FolderStatus* folder_around(const std::string& path) const;

  const std::string home_, folder_;
  std::optional<std::vector<FolderStatus>> folders_;
};

// Returns "the whole folder uploads", or "2026/a.jpg in the folder uploads", ready for printing.
std::string target_text(const std::string& folder, const std::string& path);

}  // namespace syncline
