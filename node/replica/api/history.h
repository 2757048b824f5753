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

// The times between the bursts of changes that an order undoes, ascending.
struct Pauses {
  std::vector<Period> periods{};
  bool contains(std::uint64_t ms) const {
    const auto next = std::ranges::lower_bound(periods, ms, {}, &Period::last_ms);
    return next != periods.end() && next->first_ms <= ms;
  }
};

// Changes that follow each other without a pause, such as those of one `rm -r`.
struct Burst {
  Period period{UINT64_MAX, 0};
  std::uint64_t files = 0;
  std::string directory{};  // the deepest one that has all of the files
};

// A request to list or to restore past versions. `what` decides which of the other fields count.
struct HistoryOrder {
  enum class What : std::uint8_t {
    list,      // lists the versions of `path`
    rewind,    // restores `path` and everything below it to the state at `at_ms`
    version,   // restores the version of `path` whose id begins with `match`
    undelete,  // restores the paths that fit the pattern `match` and were deleted after `at_ms`
    reject,    // undoes the changes of `writer` since `at_ms`, and ends its MassChange alarm
    past,      // lists the folder's versions that were replaced after `at_ms`
    check,     // finds the paths at and below `path` whose version of `at_ms` no member knows
    protect,   // brings back the protection that a file at `path` had at `at_ms`, but not the file
  };
  What what = What::list;
  FolderId folder = kFirstFolder;
  std::string path{};  // "": the whole folder
  std::uint64_t at_ms = 0;
  std::string match{};
  std::string as{};  // if not empty, the files are restored to this path instead of `path`
  NodeId writer{};
  // Also removes the paths that did not exist at `at_ms`. What::reject removes only those that
  // `writer` has created.
  bool remove_new = false;
  bool dry_run = false;
  // When the lists of paths in the HistoryView fill up, a dry run pauses until
  // Replica::take_history_lines() empties them, so that no path is left out.
  bool lists_all = false;
  // For paging, What::past continues after the version with this sort key. history_position() makes
  // the key from a version's path, time and id.
  Bytes after{};
  // One argument of a restore: all at and below `path`, or only what matches `pattern` there.
  struct Target {
    std::string path{}, pattern{};
    std::uint64_t after_ms = 0;  // What::undelete leaves out what was deleted up to this time
    Pauses pauses{};             // and what was deleted in these
  };
  std::vector<Target> targets{};  // if there are any, they replace `match`; all lie in `path`
  // What::undelete and What::reject undo no change after this time. What::undelete also undoes only
  // the deletions of `writer`, unless that is zero.
  std::uint64_t until_ms = UINT64_MAX;
  // For What::reject: when the alarm was raised, and when it was rejected, if it is not open any
  // more. The files that `writer` has added after that rejection stay.
  std::uint64_t noticed_ms = 0, closed_ms = UINT64_MAX;
  // The HistoryView::began of the plan that this order repeats. Paths that have changed since are
  // left alone.
  std::optional<Hlc> began{};
  // That plan had no HistoryView::exposures, so nobody has agreed to one. If the run meets one all
  // the same, it restores no further file.
  bool stops_at_exposure = false;
  Pauses pauses{};  // What::reject undoes no change in these
  // The dry run finds what an earlier run has left undone, so it skips all edits after `began`.
  bool is_check = false;

  bool lists() const { return what == What::list || what == What::past; }
  bool writes() const { return !lists() && what != What::check && !dry_run; }
};

// A version, and the members that have its bytes.
struct FoundVersion : PastVersion {
  std::vector<NodeId> holders{};
  std::vector<NodeId> at_hand_on{};  // the holders on which a restore needs no further disk space
  bool is_live() const { return until_ms == kStillLive; }
  bool is_restorable() const { return !needs_bytes(record.content) || !holders.empty(); }
};

// The progress or the result of a HistoryOrder.
struct HistoryView {
  struct Line {
    std::string path, what;
  };
  // How much disk space the restore needs on one member at most, and how much is free there. The
  // files that the restore replaces or removes may free up to `replaced_bytes` more, unless they
  // are sparse or have other hard links.
  struct SpaceEstimate {
    NodeId member;
    std::uint64_t needed_bytes = 0, free_bytes = 0, replaced_bytes = 0;
  };
  // What one of HistoryOrder::targets has found.
  struct TargetResult {
    std::string miss;  // why it selects nothing, or ""
    // For a deleted directory: the Target::after_ms that selects only the files which were deleted
    // together with it, and how many files that leaves out.
    std::uint64_t after_ms = 0, omitted = 0;
    Pauses pauses{};            // likewise
    bool is_scattered = false;  // its files were deleted at different times
  };
  HistoryOrder order;
  bool over = false;
  std::optional<Error> error;
  std::optional<std::uint64_t> since_ms;  // the earliest start of a member's history
  std::vector<NodeId> absent;             // members that have not answered
  // The result of a listing: the newest limits::history_listed versions.
  std::vector<FoundVersion> versions;
  bool more = false;  // older versions were left out of `versions`
  // The numbers of files and symlinks that were undeleted (`restored`), changed back (`reverted`),
  // removed, or left in place although they are new (`kept`).
  std::uint64_t restored = 0, reverted = 0, removed = 0, kept = 0;
  std::uint64_t directories = 0, failed = 0;
  // Files that What::reject leaves alone, because another member has changed them.
  std::uint64_t spared = 0;
  std::vector<Line> changes, failures, spared_paths;  // the first limits::history_listed of each
  std::vector<SpaceEstimate> space;  // filled in once all versions to restore have been chosen
  // The number of paths for which nothing has failed, but whose history may have a gap, so that
  // they may differ from their state at the requested time.
  std::uint64_t unverified = 0;
  std::vector<Line> unverified_paths;  // the first limits::history_listed
  std::set<NodeId> writers;            // the members whose changes are undone
  Hlc began;
  std::uint64_t examined = 0;  // versions so far
  // Of every change: its path, the version that it replaces, and the one that it restores.
  Hash128 digest{};
  std::vector<TargetResult> targets;
  std::vector<Line> surprises;  // see core::Surprises
  std::uint64_t runnable = 0;   // how many of them, at their start, a web server may run
  // The files that What::reject leaves alone, because their changes are no part of the mass change.
  std::uint64_t later = 0;
  // The bursts of that mass change. Repeat the order with these two as `until_ms` and `pauses`.
  std::vector<Burst> bursts;
  std::uint64_t mass_change_end_ms = 0;
  Pauses mass_change_pauses;
  std::vector<Line> later_paths, kept_paths;  // the first limits::history_listed of each
  // The restored paths, including those that needed no change. A directory stands for all below it.
  // The list is incomplete if it is longer than limits::history_listed.
  std::vector<std::string> results;
  // The access rules that come back because files need them, and the places where files will have
  // less protection than they had. The first limits::history_listed of each.
  std::vector<Line> returning_rules, exposures;
  std::vector<std::string> kept_rules;  // which stay despite `remove_new`; as many at most
  bool undoes_rule_deletion = false;    // one of `returning_rules` was deleted on purpose
  std::uint64_t renamed = 0;  // files that a pattern leaves out, as they were only renamed
  std::uint64_t cached = 0;   // files that are newer than `at_ms`, but stay, as they are in a cache
  std::vector<std::string> cached_scripts{};  // the first of those that a web server may run
  // The order replaces the ignore rules; and those rules are newer than `at_ms`.
  bool changes_rules = false, has_newer_rules = false;

  static void add(std::uint64_t& count, std::vector<Line>& lines, Line line) {
    ++count;
    if (lines.size() < limits::history_listed) lines.push_back(std::move(line));
  }
  void add_unverified(const std::string& path, const char* why) {
    add(unverified, unverified_paths, {path, why});
  }
  void add_kept(const std::string& path) { add(kept, kept_paths, {path, "stays"}); }

  // True if the lists of paths are so full that the next batch of work might overflow them.
  bool has_many_lines() const {
    return changes.size() + failures.size() + spared_paths.size() >= limits::history_listed / 2;
  }
};

// An alarm about a server (the `writer`) that has deleted or rewritten many files. It is open until
// an administrator approves or rejects the change.
struct MassChange {
  NodeId writer{};
  Period period{};                     // from just before it began until it was noticed
  std::uint64_t files = 0, bytes = 0;  // deleted or rewritten since it began
  bool is_mass = false;                // it exceeds the mass_change_* limits of the HistoryPolicy
  bool over_quota = false;             // it has pushed a member's history over its quota
  std::vector<NodeId> held_on{};  // the members that leave some of these changes unapplied for now
  std::uint64_t repeats = 0;      // further mass changes of the writer while the alarm is open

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
    repeats = std::max(repeats, other.repeats);
    held_on.insert(held_on.end(), other.held_on.begin(), other.held_on.end());
  }
  // Takes `files` and `bytes` from `other`, if that is a recount of the same mass change.
  void take_counts(const MassChange& other) {
    if (other.writer == writer && other.period.first_ms == period.first_ms) {
      files = other.files;
      bytes = other.bytes;
    }
  }
};

// The state of one folder's history on this node, for `syncline status`.
struct HistorySummary {
  // The history has every *protected* version since this time, that is, every version that was its
  // path's current one for at least HistoryPolicy::protect_after_seconds. Nullopt if the history is
  // turned off.
  std::optional<std::uint64_t> since_ms{};
  std::uint64_t short_lived_since_ms = 0;  // since this time it has the unprotected versions, too
  std::uint64_t versions = 0, bytes = 0;
  std::vector<MassChange> alarms{};
  // While an alarm is open: the directory that most bytes of the history come from, if there is
  // one.
  std::string main_directory{};
  // Each writer's latest alarm, if that was rejected. Its period lasts until the rejection.
  std::vector<MassChange> rejected{};
};

}  // namespace syncline
