#include "storage/disk/disk_traits.h"

#include <fmt/format.h>

#include <algorithm>

#include "protocol/ignore.h"
#include "protocol/text/ascii.h"
#include "protocol/text/text.h"

namespace syncline {
namespace {

// Takes the first component off `path`.
std::string_view take_component(std::string_view& path) {
  const std::string_view name = path.substr(0, path.find('/'));
  path.remove_prefix(std::min(path.size(), name.size() + 1));
  return name;
}

// An extension does not help: "nul.txt" is the device too.
bool is_device_name(std::string_view name) {
  std::string stem = ascii_lower(std::string(name.substr(0, name.find('.'))));
  stem.erase(stem.find_last_not_of(' ') + 1);
  for (const char* device : {"con", "prn", "aux", "nul", "conin$", "conout$"})
    if (stem == device) return true;
  if (!stem.starts_with("com") && !stem.starts_with("lpt")) return false;
  const std::string number = stem.substr(3);
  return (number.size() == 1 && number >= "1" && number <= "9") || number == "¹" || number == "²" ||
         number == "³";
}

// ".." is safe only at the start: after another symlink it could climb from anywhere.
bool stays_in_folder(std::string_view link, std::string_view target) {
  if (target.starts_with('/') || is_own_path(target)) return false;
  for (auto levels = std::ranges::count(link, '/'); !target.empty();) {
    const std::string_view name = take_component(target);
    if (name.empty() || name == ".") continue;
    if (name != "..")
      levels = 0;
    else if (--levels < 0)
      return false;
  }
  return true;
}

}  // namespace

DiskTraits DiskTraits::with(const AttributeOptions& options) const {
  DiskTraits out = *this;
  if (owners != Owners::off) out.owners = options.owners;
  if (named_owners != Owners::off) out.named_owners = options.owners;
  if (symlinks == Symlinks::all && options.safe_links) out.symlinks = Symlinks::safe;
  out.acls &= options.acls;
  out.xattrs &= options.xattrs;
  out.holes &= options.holes;
  return out;
}

std::int64_t DiskTraits::rounded(std::int64_t mtime_ns) const {
  const std::int64_t rest = (mtime_ns % time_grain_ns + time_grain_ns) % time_grain_ns;
  return std::max(mtime_ns, INT64_MIN + rest) - rest;
}

std::string DiskTraits::refusal(std::string_view path, const Content& content) const {
  if (content.kind == Kind::deleted || path == kRootPath) return {};
  if (content.kind == Kind::symlink && symlinks == Symlinks::none)
    return "this server does not support symlinks; replace the symlink with a copy on another "
           "server";
  if (content.kind == Kind::symlink && symlinks == Symlinks::safe &&
      !stays_in_folder(path, content.target))
    return "the symlink points outside the folder, and safe_links is on; remove it or change its "
           "target";
  // No member may give an application a way to the marker or the history.
  if (content.kind == Kind::symlink && is_own_path(content.target))
    return "the symlink points to Syncline's own files; remove it";
  while (windows_names && !path.empty()) {
    if (const std::string why = windows_name_problem(take_component(path)); !why.empty())
      return fmt::format("Windows does not support this name: {}; rename it on another server",
                         why);
  }
  return {};
}

std::string windows_name_problem(std::string_view name) {
  if (const std::size_t at = name.find_first_of("<>:\"\\|?*"); at != name.npos)
    return fmt::format("it contains '{}'", name[at]);
  if (std::ranges::any_of(name, [](unsigned char byte) { return byte < 0x20; }))
    return "it contains a control character";
  if (!is_utf8(name)) return "it is not valid UTF-8";
  if (name.ends_with('.') || name.ends_with(' '))
    return fmt::format("'{}' ends with a dot or a space", name);
  return is_device_name(name) ? fmt::format("'{}' names a device", name) : "";
}

std::unexpected<Error> case_twin_error(std::string_view path, std::string_view existing) {
  // The directories of a path in staging would mean nothing to the reader.
  if (is_own_path(path)) path.remove_prefix(path.rfind('/') + 1);
  return fail(Error::Code::unsupported, fmt::format("'{}' differs only in case from '{}', and this "
                                                    "server cannot store both; rename one of them",
                                                    path, existing));
}

}  // namespace syncline
