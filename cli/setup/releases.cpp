#include "cli/setup/releases.h"

#include <fmt/format.h>

#include <cstdlib>
#include <filesystem>

#include "cli/process.h"
#include "protocol/text/text.h"

namespace syncline {
namespace {

namespace fs = std::filesystem;

// Returns the directory beside `release`, or `release` itself, that a deploy's symlink leads to.
std::optional<fs::path> live_release_beside(const fs::path& release) {
  const fs::path releases = release.parent_path();
  std::error_code error;
  for (const fs::path& directory : {releases, releases.parent_path()}) {
    for (const char* name : {"current", "live", "latest", "active"}) {
      if (!fs::is_symlink(directory / name, error)) continue;
      const fs::path live = fs::canonical(directory / name, error);
      if (fs::equivalent(live.parent_path(), releases, error)) return live;
    }
  }
  return std::nullopt;
}

}  // namespace

std::optional<ReleaseWarning> release_warning(const std::string& folder) {
  std::error_code error;
  for (fs::path part = folder; part.has_relative_path(); part = part.parent_path()) {
    if (!part.has_filename() || fs::is_symlink(part, error)) continue;
    const auto live = live_release_beside(part);
    const bool is_live = live && fs::equivalent(*live, part, error);
    // A directory such as `shared` may lie among the releases.
    const bool is_numbered = part.filename().string().find_first_of("0123456789") != folder.npos;
    if (!is_live && !(is_numbered && part.parent_path().filename() == "releases")) continue;
    // The new release may have a symlink to the uploads of the old one.
    if (live && !is_live &&
        !fs::equivalent(*live / fs::path(folder).lexically_relative(part), folder, error)) {
      return ReleaseWarning{true, fmt::format("{} is inside an old release, so the uploads in {} "
                                              "are not replicated",
                                              folder, live->generic_string())};
    }
    return ReleaseWarning{false, folder +
                                     " is inside one release of the site, so uploads will no "
                                     "longer be replicated after the next deploy"};
  }
  return std::nullopt;
}

void warn_of_release(const std::string& folder) {
  if (const auto warning = release_warning(folder))
    fmt::print(stderr, "syncline: warning: {}; {}\n", printable(warning->text),
               kSharedDirectoryAdvice);
}

std::string path_across_releases(const std::string& typed) {
  const char* shells = std::getenv("PWD");
  std::error_code error;
  if (!shells || !release_warning(absolute_path(typed))) return typed;
  const std::string named = absolute_path((fs::path(shells) / typed).string());
  const bool is_same =
      fs::weakly_canonical(named, error) == fs::weakly_canonical(absolute_path(typed), error);
  return is_same && !error ? named : typed;
}

}  // namespace syncline
