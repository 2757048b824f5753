#include "node/home/home_folders.h"

#include <fmt/format.h>

#include <filesystem>
#include <nlohmann/json.hpp>

#include "protocol/limits.h"
#include "protocol/text/native_path.h"
#include "protocol/text/text.h"
#include "storage/disk/store_place.h"
#include "storage/folder/names.h"

namespace syncline {
namespace {

namespace fs = std::filesystem;
using Json = nlohmann::json;

std::string states_file(const std::string& home) { return home + "/folders.json"; }
std::string config_file(const std::string& home) { return home + "/config.toml"; }

// The file is {"paused": [NAME...], "removing": [NAME...], "first": NAME, "ids": {NAME: ID...}}.
// The last two fields may be missing.
Status load_folder_states(const std::string& file, std::vector<HomeFolder>& folders) {
  const auto text = read_private(file, limits::home_file_bytes);
  if (!text && text.error().code == Error::Code::not_found) return {};
  if (!text) return std::unexpected(text.error());
  Json states = Json::parse(*text, nullptr, false);
  if (!states.is_object() || !states["paused"].is_array() || !states["removing"].is_array())
    return fail(Error::Code::invalid, file + ": is damaged; remove it, and no folder is paused");
  for (HomeFolder& folder : folders) {
    const auto lists = [&](const Json& names) {
      return std::find(names.begin(), names.end(), folder.name) != names.end();
    };
    folder.paused = lists(states["paused"]);
    folder.removing = lists(states["removing"]);
    Json& ids = states["ids"];
    if (ids.is_object() && ids[folder.name].is_number_unsigned())
      folder.id = ids[folder.name].get<FolderId>();
  }
  return {};
}

bool is_inside(const fs::path& inner, const fs::path& outer) {
  const fs::path relative = inner.lexically_relative(outer);
  return !relative.empty() && *relative.begin() != "..";
}

}  // namespace

std::string lasting_path(const std::string& path) {
  std::error_code error;
  fs::path named = fs::absolute(path, error);
  if (!named.has_filename()) named = named.parent_path();  // "/srv/uploads/"
  fs::path walked;
  for (const fs::path& name : named) {
    const fs::path next = walked / name;
    walked = next.lexically_normal();
    if (name != ".." || fs::equivalent(next, walked, error) || !fs::exists(next, error)) continue;
    // After a symlink, ".." is the parent of its target.
    const auto parent = trusted_real_path(next.string());
    if (!parent) return named.generic_string();
    walked = *parent;
  }
  return (walked.has_filename() ? walked : walked.parent_path()).generic_string();
}

std::string first_folder_name(const std::string& home, const std::string& original) {
  const auto text = read_private(states_file(home), limits::home_file_bytes);
  Json states = Json::parse(text.value_or(""), nullptr, false);
  return states.is_object() && states["first"].is_string() ? states["first"].get<std::string>()
                                                           : original;
}

Result<std::vector<HomeFolder>> load_folders(const std::string& home, const JoinFolder& original,
                                             const Config& config) {
  const std::string first = first_folder_name(home, original.name);
  std::vector<HomeFolder> folders;
  for (auto [name, settings] : config.folders) {
    if (settings.path.empty()) continue;
    settings.path = lasting_path(settings.path);
    const FolderId id = name == original.name ? original.id : folder_id_of(name);
    folders.insert(name == first ? folders.begin() : folders.end(), {id, name, settings});
  }
  // A removed folder keeps its section.
  if (folders.empty() || !config.folders.contains(first))
    return fail(Error::Code::invalid, fmt::format("{}:1: [folders.\"{}\"] with \"path\" is missing",
                                                  config_file(home), first));
  if (const Status loaded = load_folder_states(states_file(home), folders); !loaded)
    return std::unexpected(loaded.error());
  return folders;
}

Status save_folder_states(const std::string& home, const std::vector<HomeFolder>& folders) {
  Json states{{"paused", Json::array()}, {"removing", Json::array()}};
  for (const HomeFolder& folder : folders) {
    if (!folder.removing) states.emplace("first", folder.name);  // keeps an earlier one
    states["ids"][folder.name] = folder.id;
    if (folder.paused) states["paused"].push_back(folder.name);
    if (folder.removing) states["removing"].push_back(folder.name);
  }
  return write_private(states_file(home), states.dump() + "\n");
}

Result<FolderSettings> read_folder_settings(const std::string& home, const std::string& name) {
  const std::string file = config_file(home);
  return read_private(file, limits::home_file_bytes)
      .and_then([&](const Bytes& text) { return parse_config(text, file); })
      .transform([&](Config config) { return config.folders[name]; });
}

Status write_folder_settings(const std::string& home, const std::string& name,
                             const FolderSettings& settings) {
  const std::string file = config_file(home);
  return read_private(file, limits::home_file_bytes)
      .and_then([&](const Bytes& text) { return with_folder(text, file, name, settings); })
      .and_then([&](const std::string& text) { return write_private(file, text); });
}

Result<std::string> usable_folder(const std::string& path, const std::string& home,
                                  const std::vector<HomeFolder>& folders) {
  const auto refuse = [&](std::string why) {
    return fail(Error::Code::refused, fmt::format("folder {}: {}", printable(path), why));
  };
  std::error_code error;
  (void)fs::status(path, error);
  if (error == std::errc::no_such_file_or_directory)
    return fail(Error::Code::not_found, fmt::format("folder {}: {}; check the name, or create it",
                                                    printable(path), error.message()));
  if (error) return refuse(error.message());
  if (const Status good = check_writable_directory(lasting_path(path));
      !good && good.error().code != Error::Code::unsupported)
    return fail(Error::Code::refused, "folder " + printable(good.error().message));
  const auto resolved = trusted_real_path(lasting_path(path));
  if (!resolved) return fail(Error::Code::refused, "folder " + printable(resolved.error().message));
  const fs::path canonical = *resolved;
  const std::string text = canonical.generic_string();
  if (text.size() > limits::path_bytes || !is_utf8(text) ||
      !valid_folder_name(canonical.filename().string()))
    return refuse("its name cannot be used; choose another directory");
  if (is_inside(real_path(home), canonical))
    return refuse(fmt::format(
        "the state directory {} must not be inside it, because its secrets would be synced", home));
  for (const HomeFolder& f : folders) {
    const fs::path other = real_path(f.settings.path);
    if (is_inside(canonical, other) || is_inside(other, canonical))
      return refuse(fmt::format("it and \"{}\" ({}) must not be inside each other", f.name,
                                printable(f.settings.path)));
    const std::string store = shared_store(lasting_path(path), f.settings.path, real_path(home));
    if (!store.empty())
      return refuse(fmt::format(
          "it and \"{}\" ({}) would share the history directory {}, and erase each other's old "
          "versions; give the new folder's directory another name, and try again",
          f.name, printable(f.settings.path), printable(store)));
  }
  for (fs::path above = canonical; above.has_relative_path();) {
    above = above.parent_path();
    if (const fs::path marker = above / folder_names::kMarker; fs::exists(marker, error))
      return refuse(fmt::format(
          "it is inside {}, which Syncline syncs; if that installation no longer exists, remove {}",
          printable(above.string()), printable(marker.string())));
  }
  return text;
}

}  // namespace syncline
