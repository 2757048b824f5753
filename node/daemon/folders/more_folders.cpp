#include "node/daemon/folders/more_folders.h"

#include <filesystem>
#include <sstream>

#include "node/home/folder_directory.h"
#include "protocol/text/native_path.h"
#include "protocol/text/text.h"

namespace syncline {

static Status add_if_missing(Folders& folders, const std::string& path,
                             const std::function<void()>& before_start) {
  if (!is_absolute_path(path))
    return fail(Error::Code::invalid, printable(path) + " is not an absolute path");
  std::error_code error;
  const auto is_same = [&](const auto& f) {
    return f->path() == path || std::filesystem::equivalent(f->path(), path, error);
  };
  if (std::ranges::any_of(folders.all(), is_same)) return {};
  FolderAddRequest request;
  request.path = path;
  request.owner = owner_from_environment(path);
  // No peer has reported yet, so the node cannot tell whether the folder is retired.
  const auto latest = [&](const std::string& name) { return folders.latest_generation(name); };
  const auto added = folders.add(request, latest, before_start);
  return added ? Status{} : std::unexpected(added.error());
}

Status add_more_folders(Folders& folders, const std::function<void()>& before_start) {
  std::istringstream list(process_variable("SYNCLINE_MORE_FOLDERS"));
  for (std::string path; std::getline(list >> std::ws, path, ',');) {
    if (const Status added = add_if_missing(folders, path, before_start); !added)
      return fail(added.error().code, "SYNCLINE_MORE_FOLDERS: " + added.error().message);
  }
  return {};
}

}  // namespace syncline
