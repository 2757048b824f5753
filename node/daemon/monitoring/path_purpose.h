#pragma once
#include <cstdint>
#include <string_view>

namespace syncline {

// What the names in a path suggest about its files, which decides the advice for them. Advice to
// keep no history does harm to uploads, so a path is `unknown` unless a name says otherwise.
enum class PathPurpose : std::uint8_t {
  unknown,
  cache,         // advise `syncline cache add`
  server_output  // logs and backups; advise `syncline ignore add`
};

// The innermost name that suggests anything decides. Thread-safe.
PathPurpose purpose_of_path(std::string_view path, bool is_directory);

}  // namespace syncline
