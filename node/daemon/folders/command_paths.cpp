#include "node/daemon/folders/command_paths.h"

#include <fmt/format.h>

#include <filesystem>
#include <ranges>

#include "node/daemon/folders/path_spellings.h"
#include "node/home/home_file.h"
#include "node/home/home_folders.h"
#include "protocol/ignore.h"
#include "protocol/text/ascii.h"
#include "protocol/text/native_path.h"
#include "storage/index/history_table.h"

namespace syncline {

constexpr const char* kPathWildcards = "*?[";

std::string literal_pattern(const std::string& path) {
  if (path.find_first_of("*?[\r\n") == std::string::npos) return '/' + path;  // '\' is literal then
  std::string pattern = "/";
  for (const char c : path) {
    if (std::string_view("*?[\\").find(c) != std::string_view::npos) pattern += '\\';
    pattern += c == '\r' || c == '\n' ? '?' : c;
  }
  return pattern;
}

Error whole_folder_refusal(const std::string& given, const LocalFolder& folder) {
  return {Error::Code::invalid,
          fmt::format("{} leads to the whole folder {}; name a path below {}, or that directory "
                      "itself if you mean all files",
                      given, folder.home.name, folder.path())};
}

bool CommandPaths::is_known(const Folders::Location& place) const {
  const FolderId id = place.folder->id();
  return place.path.empty() || driver_.index().get(id, place.path) ||
         !HistoryTable(driver_.index(), id).list(place.path, true, "", 1).empty();
}

// Compares only names, because the site can exchange a symlink between any two looks at the disk.
static bool is_named_like(const std::string& path, const LocalFolder& folder) {
  const auto last_name = [](const std::string& each) {
    std::string name = each.substr(each.rfind('/') + 1);
    return kOnWindows ? ascii_lower(name) : name;
  };
  const std::array names{folder.home.name, folder.path(), real_path(folder.path())};
  return std::ranges::count(names, last_name(path), last_name) > 0;
}

// The configured path is the administrator's own choice, whatever it leads through.
static bool is_trusted_alias(const std::string& directory, const LocalFolder& folder) {
  if (directory == folder.path()) return true;
  std::error_code error;
  const auto real = trusted_real_path(directory);
  return real && is_named_like(directory, folder) &&
         std::filesystem::equivalent(*real, folder.path(), error);
}

Result<Folders::Location> CommandPaths::locate_absolute(const std::string& name,
                                                        const std::string& path) const {
  const auto inside = folders_.locate(name, path);
  if (inside) return inside;
  const std::string directory = lasting_path(path);  // Windows finds none with a final slash
  for (const auto& f : folders_.all()) {
    std::error_code error;
    if (f->home.removing || (!name.empty() && f->home.name != name) ||
        !std::filesystem::equivalent(directory, f->path(), error))
      continue;
    if (aliases_ == Aliases::any || is_trusted_alias(directory, *f))
      return Folders::Location{f.get(), ""};
    return std::unexpected(whole_folder_refusal(path, *f));
  }
  return inside;
}

Result<Folders::Location> CommandPaths::locate_relative(const std::string& name,
                                                        const std::string& path) const {
  if (path != "." && path != "./") return folders_.locate(name, path);
  return folders_.named(name).transform([](LocalFolder* f) { return Folders::Location{f, ""}; });
}

Result<Folders::Location> CommandPaths::locate_with_slash(const std::string& name,
                                                          const std::string& path) const {
  const auto absolute = locate_absolute(name, path);
  if (absolute || absolute.error().code != Error::Code::not_found) return absolute;
  const auto inside = folders_.locate(name, '.' + path);
  if (!inside) return absolute;
  const std::string first = inside->path.substr(0, inside->path.find('/'));
  const bool may_exist =
      first.find_first_of(kPathWildcards) != first.npos || is_known({inside->folder, first});
  return may_exist ? inside : absolute;
}

Result<Folders::Location> CommandPaths::locate(const std::string& name,
                                               const std::string& given) const {
  const auto hinted = [&](Error miss) { return with_hint(std::move(miss), name, given); };
  if (given.starts_with('/')) return locate_with_slash(name, given).transform_error(hinted);
  if (is_absolute_path(given)) return locate_absolute(name, given).transform_error(hinted);
  const std::string path = with_slashes(given), first = path.substr(0, path.find('/'));
  const auto relative = locate_relative(name, path);
  if (!relative && folders_.id_of(name)) return relative.transform_error(hinted);
  if (!relative || !folders_.id_of(first) || (!name.empty() && first != name)) return relative;
  const auto named = locate_relative(first, '.' + path.substr(first.size()));
  if (!is_known({relative->folder, first})) return named;
  // The folder holds a directory with a folder's name. --folder has said which one is meant.
  if (!name.empty() || !named || !is_known(*named)) return relative;
  if (!is_known(*relative)) return named;
  return fail(Error::Code::invalid,
              fmt::format("{} is ambiguous; write {} or {}", path,
                          shell_word(named->folder->path() + '/' + named->path),
                          shell_word(relative->folder->path() + '/' + relative->path)));
}

Result<Folders::Location> CommandPaths::locate_literal(const std::string& name,
                                                       const std::string& path) const {
  return is_absolute_path(path) ? locate_absolute(name, path) : locate_relative(name, path);
}

Result<Folders::Location> CommandPaths::locate_entry(const std::string& name,
                                                     const std::string& path) const {
  const auto place = locate(name, path);
  if (place && place->path.empty())
    return fail(Error::Code::invalid,
                path + " is the folder itself; name a path inside it, or see: syncline status");
  return place;
}

Result<Folders::Location> CommandPaths::locate_copy(const std::string& name,
                                                    const std::string& original,
                                                    const std::string& as) const {
  const std::string directory = original.substr(0, original.rfind('/') + 1);
  const auto place = locate(name, is_bare_name(as) ? "./" + directory + as : as);
  if (place && place->path.empty())
    return fail(Error::Code::invalid, "--as must name a new path inside the folder");
  return place;
}

static Target::Reach reach_of_root(const std::string& name, std::string given,
                                   const LocalFolder& folder) {
  using Reach = Target::Reach;
  given = with_slashes(given);
  if (given == "./" && !name.empty()) return Reach::named;
  while (given.ends_with('/')) given.pop_back();
  if (!is_absolute_path(given)) return given == "." ? Reach::implied : Reach::named;
  const std::string directory = lasting_path(given);
  if (directory != folder.path() && directory != real_path(folder.path())) return Reach::symlink;
  return given.ends_with("/.") ? Reach::current_directory : Reach::named;
}

Result<Target> CommandPaths::as_pattern(Target target, const std::string& given) const {
  if (is_known({target.folder, target.path})) {
    target.pattern = target.path.empty() ? "*" : literal_pattern(target.path);
    return target;
  }
  const std::string typed = target.path + (given.ends_with('/') ? "/" : "");
  const bool is_anchored = typed != with_slashes(given);
  target.pattern = is_anchored ? '/' + typed : given;
  const std::size_t wildcard = target.path.find_first_of("*?[\\");
  if (!is_anchored) {
    if (wildcard == typed.npos) target.reach = Target::Reach::implied;
    target.path.clear();
  } else if (wildcard != typed.npos) {
    const std::size_t slash = target.path.rfind('/', wildcard);
    target.path.resize(slash == typed.npos ? 0 : slash);
  }
  // What follows a line break would be a second pattern, and might select every file.
  if (target.pattern.find_first_of("\r\n") < target.pattern.find_last_not_of("\r\n"))
    return fail(Error::Code::invalid, "bad pattern: it has a line break; write ? in its place");
  const IgnoreRules rules = IgnoreRules::parse("- " + target.pattern);
  if (rules.problems().empty()) return target;
  return fail(Error::Code::invalid, "bad pattern: " + rules.problems().front().text);
}

Result<Target> CommandPaths::pin(const std::string& name, const std::string& given,
                                 Takes takes) const {
  const auto place = locate(name, given);
  if (!place) return std::unexpected(place.error());
  Target target{place->folder, place->path};
  if (target.path.empty()) target.reach = reach_of_root(name, given, *target.folder);
  const bool has_wildcards = target.path.find_first_of(kPathWildcards) != target.path.npos;
  const bool is_pattern = takes == Takes::pattern ||
                          (takes == Takes::path_or_wildcards && has_wildcards && !is_known(*place));
  if (!is_pattern) return target;
  // "DIRECTORY/*" selects as much as the directory does, so the same symlinks are refused.
  if (is_absolute_path(given) && !target.path.empty() &&
      target.path.find_first_not_of('*') == target.path.npos) {
    const std::string directory = given.substr(0, given.rfind(target.path));
    const auto above = locate_absolute(name, directory);
    if (!above && directory != "/") return std::unexpected(above.error());
  }
  return as_pattern(std::move(target), given);
}

bool CommandPaths::names_folder(const std::string& name, const std::string& given) const {
  if (!name.empty()) return true;
  if (!is_absolute_path(given)) {
    const std::string path = with_slashes(given);
    return !path.empty() && folders_.id_of(path.substr(0, path.find('/')));
  }
  const auto place = locate_absolute(name, given);
  return place || place.error().code != Error::Code::not_found;
}

Result<std::vector<Target>> CommandPaths::pin_everywhere(const std::string& name,
                                                         const std::string& given,
                                                         Takes takes) const {
  const auto first = pin(name, given, takes);
  std::vector<Target> targets;
  if (first) targets.push_back(*first);
  const bool may_match =
      takes == Takes::pattern || given.find_first_of(kPathWildcards) != given.npos;
  if (may_match && !names_folder(name, given)) {
    for (const auto& f : folders_.all() | std::views::drop(1)) {
      if (auto target = pin(f->home.name, given, takes)) targets.push_back(*std::move(target));
    }
  }
  if (targets.empty()) return std::unexpected(first.error());
  return targets;
}

// Returns the path with each name in the Unicode form in which this node knows it, or "".
std::string CommandPaths::known_form_of(LocalFolder* folder, const std::string& path) const {
  if (!is_canonical_path(path) || path == kRootPath) return {};
  std::string known;
  for (std::size_t first = 0; first < path.size();) {
    const std::size_t end = std::min(path.find('/', first), path.size());
    if (!known.empty()) known += '/';
    const auto forms = unicode_forms_of(path.substr(first, end - first));
    const auto form = std::ranges::find_if(
        forms, [&](const std::string& each) { return is_known({folder, known + each}); });
    if (form == forms.end()) return {};
    known += *form;
    first = end + 1;
  }
  return known;
}

// The longest known end of the path wins.
std::string CommandPaths::suggestion_for(const std::string& given, const std::string& name) const {
  constexpr std::size_t kLongestPasted = 2048, kMostAttempts = 256;  // this runs on the loop
  if (given.size() > kLongestPasted) return {};
  std::vector<std::string> ends;
  for (std::string text : readings_of_pasted(given)) {
    while (text.ends_with('/')) text.pop_back();
    for (std::size_t at = 0; ends.size() < kMostAttempts; ++at) {
      ends.push_back(text.substr(at));
      at = text.find('/', at);
      if (at == text.npos) break;
    }
  }
  std::ranges::stable_sort(ends, std::greater{}, depth_of);
  std::vector<LocalFolder*> folders;
  for (const auto& f : folders_.all())
    folders.insert(f->home.name == name ? folders.begin() : folders.end(), f.get());
  for (const std::string& path : ends) {
    for (LocalFolder* f : folders) {
      const std::string known = f->home.removing ? "" : known_form_of(f, path);
      if (!known.empty())
        return fmt::format("did you mean {} in the folder {}?", known, f->home.name);
    }
  }
  return {};
}

std::string CommandPaths::hint_for(const std::string& name, const std::string& given) const {
  if (std::string known = suggestion_for(given, name); !known.empty()) return known;
  if (!folders_.has_several() || is_absolute_path(given) || names_folder(name, given)) return {};
  return "to search another folder than " + folders_.all().front()->home.name + ", add --folder";
}

Error CommandPaths::with_hint(Error miss, const std::string& name, const std::string& given) const {
  const std::string hint = hint_for(name, given);
  if (!hint.empty() && !miss.message.ends_with(hint)) miss.message += "; " + hint;
  return miss;
}

std::vector<std::string> CommandPaths::folders_knowing(const std::string& name,
                                                       const std::string& given) const {
  std::vector<std::string> names;
  if (names_folder(name, given)) return names;
  for (const auto& f : folders_.all()) {
    if (f->home.removing) continue;
    const auto place = given.starts_with('/') ? locate_with_slash(f->home.name, given)
                                              : folders_.locate(f->home.name, given);
    if (place && is_known(*place)) names.push_back(f->home.name);
  }
  return names;
}

Result<ControlReply> CommandPaths::describe(const LocateRequest& request) const {
  static constexpr std::array kReaches{"below", "named", "current_directory", "symlink", "implied"};
  const auto target = pin(request.folder, request.path);
  if (!target) return std::unexpected(target.error());
  const bool is_miss = !is_known({target->folder, target->path});
  return LocateReply{target->folder->home.name,
                     target->folder->path(),
                     target->path,
                     kReaches.at(static_cast<std::size_t>(target->reach)),
                     is_miss ? hint_for(request.folder, request.path) : "",
                     folders_knowing(request.folder, request.path)};
}

}  // namespace syncline
