#pragma once
#include <span>
#include <string_view>

// The names that settings, events and kinds of problems have had before. They cannot go, because
// release 1.6 reads or writes them. Users are shown only the current names. Thread-safe.
namespace syncline {

struct Renaming {
  std::string_view current, old;
};

// An existing config.toml may have the old names, and the cluster stores its settings under them.
inline constexpr Renaming kRenamedSettings[] = {{"bootstrap", "begin"},
                                                {"mass_change", "brake"},
                                                {"mass_change_files", "brake_files"},
                                                {"mass_change_percent", "brake_percent"}};
// The journal and a hook's list of events may have the old names.
inline constexpr Renaming kRenamedEvents[] = {
    {"mass_change", "brake"}, {"healthy", "well"}, {"unhealthy", "unwell"}};
// Reports to peers have the old names.
inline constexpr Renaming kRenamedProblems[] = {{"history_space", "history_room"},
                                                {"start_limit", "worn_cluster"},
                                                {"revocation_flood", "flooded_trust"}};

// Both return `name` if it was not renamed.
constexpr std::string_view current_name(std::span<const Renaming> table, std::string_view name) {
  for (const auto& [current, old] : table)
    if (name == old) return current;
  return name;
}
constexpr std::string_view old_name(std::span<const Renaming> table, std::string_view name) {
  for (const auto& [current, old] : table)
    if (name == current) return old;
  return name;
}

}  // namespace syncline
