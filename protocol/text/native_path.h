#pragma once
#include <algorithm>
#include <string>

// Paths of this machine. Inside the programs they have '/' on Windows too: "C:/inetpub/uploads".
namespace syncline {

#ifdef _WIN32
inline constexpr bool kOnWindows = true;
#else
inline constexpr bool kOnWindows = false;
#endif

// True for "C:\..." and "C:/...", on any system.
inline bool has_drive(std::string_view path) {
  return path.size() >= 3 && path[0] != '/' && path[1] == ':' &&
         (path[2] == '/' || path[2] == '\\');
}

inline bool is_absolute_path(std::string_view path) {
  return path.starts_with('/') || (kOnWindows && has_drive(path));
}

// Converts a path that a user has typed. On Linux a backslash is part of a name, and stays.
inline std::string with_slashes(std::string path) {
  if (kOnWindows) std::ranges::replace(path, '\\', '/');
  return path;
}

// True for a typed path that names no directory: "a.jpg", but not "./a.jpg", "2026/a.jpg" or "..".
inline bool is_bare_name(const std::string& typed) {
  return !typed.empty() && typed != "." && typed != ".." &&
         with_slashes(typed).find('/') == std::string::npos;
}

}  // namespace syncline
