#pragma once
#include <span>
#include <string_view>

// Former names that this release reads, but never writes. Thread-safe.
namespace syncline {

struct Renaming {
  std::string_view current, old;
};

// A stored journal or config.toml may have these.
inline constexpr Renaming kRenamedEvents[] = {
    {"mass_change", "brake"}, {"healthy", "well"}, {"unhealthy", "unwell"}};

// Returns `name` if it was not renamed.
constexpr std::string_view current_name(std::span<const Renaming> table, std::string_view name) {
  for (const auto& [current, old] : table)
    if (name == old) return current;
  return name;
}

}  // namespace syncline
