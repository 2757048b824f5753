#pragma once
#include <array>
#include <string_view>
#include <utility>

// The settings and event types that release 1.0 called otherwise. Both names are accepted.
namespace syncline {

// Each pair has the current name, and then the old one.
inline constexpr auto kRenamedKeys = std::to_array<std::pair<std::string_view, std::string_view>>(
    {{"bootstrap", "begin"},
     {"mass_change", "brake"},
     {"mass_change_files", "brake_files"},
     {"mass_change_percent", "brake_percent"}});

// Both return their argument if it was not renamed.
constexpr std::string_view current_name(std::string_view name) {
  for (const auto& [current, old] : kRenamedKeys)
    if (name == old) return current;
  return name;
}
constexpr std::string_view old_name(std::string_view name) {
  for (const auto& [current, old] : kRenamedKeys)
    if (name == current) return old;
  return name;
}

}  // namespace syncline
