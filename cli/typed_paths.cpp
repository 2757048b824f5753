#include "cli/typed_paths.h"

#include <fmt/format.h>

#include <filesystem>

#include "cli/ask.h"
#include "cli/output.h"
#include "cli/process.h"
#include "protocol/text/native_path.h"

namespace syncline {

// Goes from the top down, so that it touches nothing inside the folder, where a mount may hang.
const FolderStatus* TypedPaths::folder_around(const std::string& path) const {
  std::error_code error;
  std::filesystem::path at;
  for (const std::filesystem::path& name : std::filesystem::path(path)) {
    at /= name;
    if (!at.has_relative_path()) continue;
    for (const FolderStatus& folder : *folders_) {
      if ((folder_.empty() || folder.name == folder_) &&
          std::filesystem::equivalent(at, folder.path, error))
        return &folder;
    }
  }
  return nullptr;
}

Status TypedPaths::resolve(std::string& path) {
  if (path.empty() || is_absolute_path(path) || path.starts_with('/')) return {};
  if (!folders_) {
    auto status = ask(home_, StatusRequest{});
    if (!status) return std::unexpected(status.error());
    folders_ = std::move(status->folders);
  }
  std::error_code error;
  const std::string here = std::filesystem::current_path(error).generic_string();
  if (error)
    return fail(Error::Code::not_found,
                "the current directory has been removed; change to another one, or give an "
                "absolute path");
  const std::string absolute = absolute_path(path);
  const FolderStatus* around = folder_around(here);
  if (around && path == around->name)
    fmt::print(stderr, "Here, {} means {}. The whole folder is {}.\n", printable(path),
               printable(absolute), printable(around->path));
  if (around || folder_around(absolute)) path = absolute;
  return {};
}

Result<LocateReply> TypedPaths::pin(std::string& folder, std::string& path) {
  const auto target =
      resolve(path).and_then([&] { return ask(home_, LocateRequest{folder, path}); });
  if (!target) return target;
  folder = target->folder;
  path = "./" + target->path;
  return target;
}

std::string TypedPaths::hint_line(const std::string& path) const {
  const auto place = ask(home_, LocateRequest{folder_, path});
  return place && !place->hint.empty() ? printable(place->hint) + '\n' : "";
}

int TypedPaths::search(const std::string& path, bool json,
                       const std::function<int(const std::string& folder)>& show) const {
  if (!folder_.empty() || !folders_ || folders_->size() < 2) return show(folder_);
  const auto place = ask(home_, LocateRequest{"", path});
  if (!place || place->known_in.empty()) return show("");
  const std::vector<std::string>& known_in = place->known_in;
  if (json && known_in.size() > 1)
    fmt::print(stderr, "syncline: this is {}; for the other folders that have it, add --folder\n",
               target_text(known_in.front(), path));
  if (json) return show(known_in.front());
  int worst = kDone;
  for (const std::string& folder : known_in) {
    print((folder == known_in.front() ? "" : "\n") + target_text(folder, path) + ":\n");
    worst = std::max(worst, show(folder));
  }
  return worst;
}

std::string target_text(const std::string& folder, const std::string& path) {
  return printable((path.empty() ? "the whole folder " : path + " in the folder ") + folder);
}

Status TypedPaths::resolve_copy(std::string& path) {
  return is_bare_name(path) ? Status{} : resolve(path);
}

Status TypedPaths::resolve_pattern(std::string& pattern) {
  const std::string typed = pattern;
  const bool is_any_name =
      typed.starts_with('*') && !typed.starts_with("**") && typed.find('/') == typed.npos;
  return resolve(pattern).transform([&] {
    if (is_any_name && pattern != typed) pattern.insert(pattern.size() - typed.size(), "*");
  });
}

}  // namespace syncline
