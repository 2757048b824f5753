#pragma once
#include <cstdint>

namespace syncline {

// What a node does about another node's mass change.
enum class MassChangeMode : std::uint8_t { off, alarm, hold };

// How much of a folder's past a node keeps, and what it takes for a mass change.
struct HistoryPolicy {
  std::uint64_t days = 7;               // 0 turns the history off
  std::uint64_t max_disk_percent = 10;  // the quota
  std::uint64_t min_free_percent = 5;   // the minimum free space
  std::uint64_t max_versions = 2'000'000;
  // What has been live so long stays for the whole retention.
  std::uint64_t protect_after_seconds = 600;
  MassChangeMode mass_change = MassChangeMode::alarm;
  // A mass change destroys at least so many files, and this share of the folder's bytes.
  std::uint64_t mass_change_files = 200, mass_change_percent = 30;
  // The files are worth little, like sessions. The loser of a conflict is dropped, and the folder
  // never stops to ask.
  bool disposable = false;
  bool operator==(const HistoryPolicy&) const = default;
};

inline constexpr HistoryPolicy kNoHistory{.days = 0, .mass_change = MassChangeMode::off};

}  // namespace syncline
