#pragma once
#include <string>
#include <vector>

#include "protocol/control/recovery.h"
#include "protocol/control/search.h"
#include "protocol/record.h"
#include "protocol/text/text.h"

// The requests about past versions and mass changes. `folder` is a name, and may be left out.
// `path` is absolute, begins with a folder's name, or is relative to the folder.
namespace syncline {

struct VersionEntry {
  std::string id;    // conflict_id(), the same on every node
  std::string node;  // the writer's name
  WallTime time;
  Kind kind = Kind::deleted;
  std::uint64_t size = 0;
  bool live = false;
  bool conflict = false;  // it is the loser of an open conflict
  bool restorable = false;
  // When, where and by what it was replaced, unless it is live.
  WallTime replaced{};
  std::string replaced_on{};
  Kind replaced_by = Kind::deleted;
  std::vector<std::string> kept_on{};  // the members that have the bytes of a past file
  Hash128 hash{};                      // of a file's contents
  bool operator==(const VersionEntry&) const = default;
};
struct HistoryReply {
  std::string folder, path;
  WallTime since;                        // how far back the longest history reaches
  std::vector<std::string> absent;       // members that did not answer
  bool more = false;                     // there are older versions
  std::vector<VersionEntry> versions{};  // the newest first; at most limits::history_listed
  bool operator==(const HistoryReply&) const = default;
};
// Lists the versions of one path that any member knows.
struct HistoryRequest {
  using Reply = HistoryReply;
  std::string folder, path;
  bool operator==(const HistoryRequest&) const = default;
};

// A past file or symlink whose bytes are not at its path any more.
struct DeletedEntry {
  std::string folder, path;
  std::string id;  // of the version
  std::uint64_t size = 0;
  WallTime time;           // when it was deleted or replaced
  std::string server;      // where that happened
  bool replaced = false;   // false: deleted
  bool directory = false;  // only after DeletedRequest::directories or `recent`
  // After `recent`: how many files were deleted with a directory. `size` is their sum.
  std::uint64_t files = 0;
  bool operator==(const DeletedEntry&) const = default;
};
struct DeletedReply {
  std::vector<DeletedEntry> files{};  // at most limits::history_listed
  Bytes next{};                       // `after` for the next request; empty at the end
  WallTime since{};                   // how far back the search reaches
  std::vector<std::string> absent{};  // members that did not answer
  // The folder of this page, followed by the others in which the pattern has a meaning, too.
  std::vector<std::string> folders{};
  bool operator==(const DeletedReply&) const = default;
};
// Lists a page of all members' histories of one folder, by path. Even a page that is not the last
// may be empty.
struct DeletedRequest {
  using Reply = DeletedReply;
  std::string folder{}, pattern{};  // as in .synclineignore, or a path; "" matches all
  WallTime since{};
  Bytes after{};
  // Lists the latest 100 deletions in this node's history instead, the newest first. A directory
  // stands for the files that were deleted with it, and renamed files are left out.
  bool recent = false;
  bool directories = false;  // also lists the deleted directories
  SearchTerms terms{};       // narrows `pattern`
  bool missed = false;       // lists only the deletions that this node's own history lacks
  bool operator==(const DeletedRequest&) const = default;
};
// Returns a bare array.
std::string json_text(const std::vector<DeletedEntry>& files);

// In an object of its own, because only those can carry a name that is not UTF-8.
struct NamedPath {
  std::string path;
  bool operator==(const NamedPath&) const = default;
};

// The progress or the result of a RewindRequest. A dry run says what would happen.
struct RewindReply {
  struct Line {
    std::string path, what;
    bool operator==(const Line&) const = default;
  };
  // What a server's disk has to take at most, and has free. The files that are replaced or
  // removed may free up to `replaced_bytes` more, but nothing if they are sparse or hard links.
  struct SpaceEstimate {
    std::string server;
    std::uint64_t needed_bytes = 0, free_bytes = 0, replaced_bytes = 0;
    bool operator==(const SpaceEstimate&) const = default;
  };
  std::uint64_t run = 0;
  bool done = false, dry_run = false;
  // Files and symlinks that came back, were changed back, were removed, or are new and stay.
  std::uint64_t restored = 0, reverted = 0, removed = 0, kept = 0;
  std::uint64_t directories = 0, failed = 0;
  std::vector<std::string> absent{};        // members that did not answer
  std::vector<Line> changes{}, failures{};  // the first limits::history_listed of each
  std::string folder{};
  // Only of a reject: its alarm, and the files that it leaves as another server has changed them.
  std::string server{};
  WallTime since{};
  std::uint64_t spared = 0;
  std::vector<Line> spared_paths{};    // the first limits::history_listed
  std::vector<SpaceEstimate> space{};  // of a dry run
  std::string path{};                  // in the folder; "" for all of it
  // What may not be as it was, although nothing has failed, and the first limits::history_listed.
  std::uint64_t unverified = 0;
  std::vector<Line> unverified_paths{};
  std::vector<std::string> writers{};  // the members whose changes are undone
  Plan plan{};
  RecoveryVerdict verdict{};
  // The request's paths that select something, in a form that no symlink can redirect; and the
  // others, with the reason.
  std::vector<NamedPath> paths{};
  std::vector<Line> refused{};
  std::vector<Line> surprises{};   // the changes to show first; they may be in `changes`, too
  std::uint64_t runnable = 0;      // so many of them have all files that a web server may run
  std::vector<Line> kept_paths{};  // of a reject, and with `remove_new`
  // Only of a reject: the files that it leaves as their changes are not of the mass change.
  std::uint64_t later = 0;
  std::vector<Line> later_paths{};
  // Until `done`: "waiting", "planning", "writing" or "verifying", and the versions read so far.
  std::string phase{};
  std::uint64_t examined = 0;

  std::uint64_t changed_files() const { return restored + reverted + removed; }
  bool has_work() const { return changed_files() + directories > 0; }
  bool operator==(const RewindReply&) const = default;
};
// Makes past versions live again. Repeat the request with `run` until the reply says `done`.
struct RewindRequest {
  using Reply = RewindReply;
  enum class Action : std::uint8_t {
    rewind,    // `path` to the time `to`
    restore,   // `path` to the time `to`, or to `version`
    undelete,  // what has gone after `to`; `path` is a pattern, as in .synclineignore
    reject,    // the one alarm that fits `folder`, `server` and `to` (its start), where given
  };
  Action action = Action::rewind;
  std::string folder{}, path{};
  WallTime to{};
  std::string version{};  // an id, or an unambiguous start of one
  std::string as{};       // restores to this path instead
  bool remove_new = false, dry_run = false;
  std::uint64_t run = 0;              // from an earlier reply; 0 starts a run
  std::uint64_t timeout_ms = 10'000;  // until a progress reply; at most limits::wait_timeout_ms
  std::string server{};
  bool all = false;    // each reply of a dry run brings the next lines, so that none is left out
  std::string plan{};  // confirms a dry run; without it, the request is applied at once
  static constexpr std::size_t kMaxPaths = 10'000;
  // Replaces `path`. Here, a deleted directory stands for the files that were deleted with it.
  std::vector<NamedPath> paths{};
  WallTime until{};  // `undelete` takes only the deletions up to this time, and those of `server`
  // If the node does not know `run`, it changes nothing, and tells what is left of `plan`. The
  // reply then counts no changes.
  bool check = false;
  bool operator==(const RewindRequest&) const = default;
};

// The reply to LocateRequest.
struct LocateReply {
  std::string folder, root;  // the folder's name, and its configured path
  std::string path;          // relative to the folder; "" for the whole folder
  std::string reach{};       // how the path has led to the whole folder, or "below"
  std::string hint{};        // for an unknown path: which one may have been meant, as a sentence
  // For a relative path that names no folder: the folders in which this node knows it.
  std::vector<std::string> known_in{};
  bool operator==(const LocateReply&) const = default;
};
// Tells what a command would take `path` for, so that it can be shown before a confirmation.
struct LocateRequest {
  using Reply = LocateReply;
  std::string folder, path;
  bool operator==(const LocateRequest&) const = default;
};
struct ApproveReply {
  std::vector<std::string> absent{};    // members that get the order when they are linked again
  std::vector<std::string> archives{};  // other members that give up no version for this order
  std::string folder{}, server{};       // of the alarm, like the next two
  WallTime since{};
  std::uint64_t files = 0;
  bool dry_run = false;
  Plan plan{};
  RecoveryVerdict verdict{};
  bool operator==(const ApproveReply&) const = default;
};
// Accepts the one mass change that fits; "" fits all. Error::not_found: none does. Error::invalid:
// several do.
struct ApproveRequest {
  using Reply = ApproveReply;
  std::string folder, server{};
  bool dry_run = false;
  std::string plan{};  // as in RewindRequest
  bool operator==(const ApproveRequest&) const = default;
};

// What a node keeps of a folder's past.
struct HistoryStatus {
  WallTime since;  // of all that had been live for long; unknown if the history is off
  std::uint64_t versions = 0, bytes = 0;
  WallTime short_lived_since{};  // of all other versions
  bool operator==(const HistoryStatus&) const = default;
};

// A mass change that nobody has approved or rejected yet.
struct AlarmStatus {
  std::string node;                    // where it was made
  WallTime since;                      // the last moment before it
  std::uint64_t files = 0, bytes = 0;  // deleted or rewritten since
  bool holding = false;                // this node leaves some of the changes unapplied
  bool over_quota = false;             // false: a mere warning, which ends by itself
  std::vector<std::string> held_on{};  // all members that are holding
  bool operator==(const AlarmStatus&) const = default;
};

}  // namespace syncline
