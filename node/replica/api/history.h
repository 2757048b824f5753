#pragma once
// Requests about a folder's past, and their results. Times are milliseconds since 1970.
#include <algorithm>
#include <optional>
#include <set>
#include <vector>

#include "protocol/error.h"
#include "protocol/limits.h"
#include "protocol/past_version.h"

namespace syncline {

struct HistoryOrder {
  enum class What : std::uint8_t {
    list,      // the versions of `path`
    rewind,    // `path` and all below it, to `at_ms`
    version,   // restores the version of `path` whose id begins with `match`
    undelete,  // what the ignore pattern `match` selects, if it was deleted after `at_ms`
    reject,    // undoes what `writer` has replaced since `at_ms`, and ends its alarm
    past,      // lists the folder's versions that were replaced after `at_ms`
    check,     // finds the paths at and below `path` whose version of `at_ms` no member knows
  };
  What what = What::list;
  FolderId folder = kFirstFolder;
  std::string path{};  // "": the whole folder
  std::uint64_t at_ms = 0;
  std::string match{};
  std::string as{};  // if not empty, takes the place of `path` in what is written
  NodeId writer{};
  bool remove_new = false;  // also removes what did not exist at `at_ms`; a reject: the writer's
  bool dry_run = false;
  bool lists_all = false;  // a dry run pauses rather than drop lines: see take_history_lines()
  Bytes after{};           // the history_position() behind which `past` goes on

  bool lists() const { return what == What::list || what == What::past; }
  bool writes() const { return !lists() && what != What::check && !dry_run; }
};

// A version, and the members that have its bytes.
struct FoundVersion : PastVersion {
  std::vector<NodeId> holders{};
  std::vector<NodeId> at_hand_on{};  // some of them: see PastVersion::is_at_hand
  bool is_live() const { return until_ms == kStillLive; }
  bool is_restorable() const { return !needs_bytes(record.content) || !holders.empty(); }
};

// The progress or the result of a HistoryOrder.
struct HistoryView {
  struct Line {
    std::string path, what;
  };
  // What a member's disk has to take at most, and has free. The files that are replaced or
  // removed may free up to `replaced_bytes` more, but nothing if they are sparse or hard links.
  struct SpaceEstimate {
    NodeId member;
    std::uint64_t needed_bytes = 0, free_bytes = 0, replaced_bytes = 0;
  };
  HistoryOrder order;
  bool over = false;
  std::optional<Error> error;
  std::optional<std::uint64_t> since_ms;  // the earliest start of a member's history
  std::vector<NodeId> absent;             // members that have not answered
  std::vector<FoundVersion> versions;     // of a list: the newest limits::history_listed
  bool more = false;                      // there are older ones
  // Files and symlinks that came back, were changed back, were removed, or are new and stay.
  std::uint64_t restored = 0, reverted = 0, removed = 0, kept = 0;
  std::uint64_t directories = 0, failed = 0;
  std::uint64_t spared = 0;  // files that a reject leaves as another member has changed them
  std::vector<Line> changes, failures, spared_paths;  // the first limits::history_listed of each
  std::vector<SpaceEstimate> space;                   // once all versions are chosen
  std::uint64_t unverified = 0;  // paths that may not be as they were, although nothing has failed
  std::vector<Line> unverified_paths;  // the first limits::history_listed
  std::set<NodeId> writers;            // the members whose changes are undone

  void add_unverified(const std::string& path, const char* why) {
    if (++unverified <= limits::history_listed) unverified_paths.push_back({path, why});
  }

  // True if the next slice of the run might have to drop lines.
  bool has_many_lines() const {
    return changes.size() + failures.size() + spared_paths.size() >= limits::history_listed / 2;
  }
};

// A mass change that nobody has approved or rejected yet.
struct MassChange {
  NodeId writer{};
  Period period{};                     // from just before it began until it was noticed
  std::uint64_t files = 0, bytes = 0;  // deleted or rewritten since it began
  bool is_mass = false;                // it has exceeded the limits of the early warning
  bool over_quota = false;             // a member keeps more than its quota because of it
  std::vector<NodeId> held_on{};       // the members that leave some of the writer's changes out

  // Adds another report about the same writer.
  void merge(const MassChange& other) {
    if (other.period.first_ms < period.first_ms) {
      files = other.files;
      bytes = other.bytes;
    }
    period = {std::min(period.first_ms, other.period.first_ms),
              std::max(period.last_ms, other.period.last_ms)};
    is_mass |= other.is_mass;
    over_quota |= other.over_quota;
    held_on.insert(held_on.end(), other.held_on.begin(), other.held_on.end());
  }
  // Takes `files` and `bytes` from a later count, if that is of the same change.
  void take_counts(const MassChange& other) {
    if (other.writer == writer && other.period.first_ms == period.first_ms) {
      files = other.files;
      bytes = other.bytes;
    }
  }
};

// What this node keeps of one folder.
struct HistorySummary {
  // Since when it has all that had been live for long; nullopt: the history is off.
  std::optional<std::uint64_t> since_ms{};
  std::uint64_t short_lived_since_ms = 0;  // since when it has all other versions, too
  std::uint64_t versions = 0, bytes = 0;
  std::vector<MassChange> alarms{};
  // While an alarm is open: the directory that most bytes of the history come from, if there is
  // one.
  std::string main_directory{};
};

}  // namespace syncline
