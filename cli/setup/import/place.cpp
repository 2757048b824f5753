#include <algorithm>
#include <cctype>

#include "cli/setup/import/tables.h"
#include "protocol/text/native_path.h"

namespace syncline {

// Converts "/cygdrive/c/x" and "c:\x" to "C:/x". Returns any other path as it is.
static std::string with_drive(std::string path) {
  constexpr std::string_view cygdrive = "/cygdrive/";
  const std::size_t after = cygdrive.size() + 1;
  if (path.starts_with(cygdrive) && path.size() > after && path[after] == '/')
    path = path.substr(cygdrive.size(), 1) + ':' + path.substr(after);
  if (!has_drive(path)) return path;
  path[0] = static_cast<char>(std::toupper(static_cast<unsigned char>(path[0])));
  std::ranges::replace(path, '\\', '/');
  return path;
}

static ImportPlace path_on(std::string_view host, std::string_view text) {
  const std::string path = with_drive(std::string(text));
  return {std::string(host), std::nullopt, path, path.ends_with('/') || path.ends_with("/.")};
}

static ImportPlace module_on(std::string_view host, std::string_view text) {
  const std::size_t slash = std::min(text.find('/'), text.size());
  const std::string path(text.substr(slash));
  return {std::string(host), std::string(text.substr(0, slash)), path,
          path.empty() || path.ends_with('/') || path.ends_with("/.")};
}

// See "USAGE" in rsync(1).
ImportPlace place_of(std::string_view text) {
  if (constexpr std::string_view scheme = "rsync://"; text.starts_with(scheme)) {
    text.remove_prefix(scheme.size());
    const std::size_t slash = std::min(text.find('/'), text.size());
    return module_on(text.substr(0, slash), text.substr(std::min(slash + 1, text.size())));
  }
  const std::size_t colon = text.find(':', text.starts_with('[') ? text.find(']') : 0);
  if (colon == text.npos || text.find('/') < colon || has_drive(text)) return path_on("", text);
  const std::string_view host = text.substr(0, colon), rest = text.substr(colon + 1);
  return rest.starts_with(':') ? module_on(host, rest.substr(1)) : path_on(host, rest);
}

}  // namespace syncline
