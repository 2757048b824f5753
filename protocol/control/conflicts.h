#pragma once
#include <cstdint>
#include <string>
#include <vector>

#include "protocol/control/losses.h"
#include "protocol/control/recovery.h"
#include "protocol/control/search.h"
#include "protocol/record.h"
#include "protocol/text/diff.h"
#include "protocol/text/text.h"

// The requests and replies of `syncline conflicts`.
namespace syncline {

inline constexpr std::size_t kConflictIdDigits = 12;

// One side of a conflict.
struct ConflictSide {
  std::string node;  // the writer's name; a hex id if the name is unknown or ambiguous
  WallTime time;     // from the version's HLC
  Kind kind = Kind::deleted;
  std::uint64_t size = 0;
  std::uint32_t mode = 0;
  WallTime mtime;
  Hash128 hash;
  std::string target;  // of a symlink
  bool operator==(const ConflictSide&) const = default;
};
struct ConflictEntry {
  std::string id;  // conflict_id(), the same on every node
  std::string folder;
  std::string path;
  ConflictSide winner;  // the version that is live now
  ConflictSide loser;
  WallTime detected;
  // Who has made the conflict, as a phrase: "changed on both web1 and web2". That need not be the
  // writer of `winner`, because the file may have been changed again.
  std::string origin{};
  bool operator==(const ConflictEntry&) const = default;
};

// One argument of a command. It names the first of these that exists: the conflict with that whole
// ID; the conflicts of that path; those below that directory; those that the pattern matches; the
// one conflict whose ID begins so. Only `conflicts` and `drop` take directories and patterns.
struct ConflictName {
  std::string id{};    // empty unless the argument may be an ID, or the start of one
  std::string path{};  // as in CommandPaths; a relative one is looked up in every folder
  bool operator==(const ConflictName&) const = default;
};
// The conflicts that a request is about, in the place of its `id`.
struct ConflictChoice {
  std::string folder{};               // look only in the folder of this name; empty: in all
  std::vector<ConflictName> names{};  // at most limits::conflict_names
  bool all = false;
  bool operator==(const ConflictChoice&) const = default;
};

struct ConflictsReply {
  std::vector<ConflictEntry> conflicts;  // by folder and path; at most limits::conflicts_listed
  std::uint64_t total = 0;               // all open conflicts of `folders`, whether listed or not
  std::vector<std::string> folders{};    // the names of those that were searched
  std::string next{};                    // for `after`; empty if no further conflict matches
  std::uint64_t matching = 0;            // with `newest_first`: how many match, on all pages
  bool operator==(const ConflictsReply&) const = default;
};
struct ConflictsRequest {
  using Reply = ConflictsReply;
  std::string folder;                 // name; empty: all
  std::uint64_t limit = 0;            // how many to list; 0: limits::conflicts_listed
  std::vector<ConflictName> names{};  // empty: all
  bool paged = false;                 // the client follows `next`, so the node may list fewer
  std::string after{};                // `next` of the previous reply
  // Lists up to 1,000 by the time at which they arose, and takes `offset` in the place of `after`.
  bool newest_first = false;
  std::uint64_t offset = 0;
  // With `newest_first`: a part of FOLDER/PATH, in any case of A to Z; or a whole ID.
  std::string search{};
  SearchTerms terms{};  // with readings, `search` is only compared with the IDs
  bool operator==(const ConflictsRequest&) const = default;
};

struct ConflictShowReply {
  ConflictEntry conflict;
  std::string winner_file;  // absolute path of the live file; empty if there is none
  std::string loser_file;   // absolute path of the kept bytes, empty when they are not on this node
  bool operator==(const ConflictShowReply&) const = default;
};
struct ConflictShowRequest {
  using Reply = ConflictShowReply;
  std::string id;           // whole, or an unambiguous start
  ConflictChoice choice{};  // must name one conflict
  bool operator==(const ConflictShowRequest&) const = default;
};

struct DiffReply {
  ConflictEntry conflict;
  Difference difference;  // empty if a side is not a file
  bool operator==(const DiffReply&) const = default;
};
// Compares the two versions. Error::not_found: also if their contents have not reached this node.
// Error::busy: the file has just changed.
struct ConflictDiffRequest {
  using Reply = DiffReply;
  std::string id;
  ConflictChoice choice{};  // must name one conflict
  bool brief = false;       // see compare_versions()
  bool operator==(const ConflictDiffRequest&) const = default;
};

struct RestoreReply {
  std::string path;      // where the loser's bytes are, or would be; relative to the folder
  bool dry_run = false;  // nothing was changed; see kPlanChanged
  ConflictEntry conflict{};
  // The file that is replaced. Without a history, it is first copied to `losses.directory`.
  LossesReply losses{};
  Plan plan{};
  RecoveryVerdict verdict{};
  bool operator==(const RestoreReply&) const = default;
};
// Makes the losing version a file again. The reply comes with the verdict. Error::busy: its
// contents have not reached this node, or the file has changed while it was being copied.
struct ConflictRestoreRequest {
  using Reply = RestoreReply;
  std::string id;
  // A bare name for a path beside the conflict's, a path relative to the folder, or an absolute one
  // inside it. Empty: the conflict's own path.
  std::string as;
  bool keep_both = false;   // in place of `as`: the node adds the conflict's ID to the file's name
  ConflictChoice choice{};  // must name one conflict
  bool dry_run = false;
  std::string plan{};                 // the token of a dry run; empty: plan and apply at once
  std::uint64_t timeout_ms = 20'000;  // for the verdict; at most limits::wait_timeout_ms
  // Changes nothing, and only gives the verdict of an earlier restore to `as` in `choice.folder`.
  bool check = false;
  bool operator==(const ConflictRestoreRequest&) const = default;
};

struct DropReply {
  static constexpr std::size_t kMaxExamples = 10;
  bool dry_run = false;                   // nothing was changed; see kPlanChanged
  std::uint64_t dropped = 0;              // the conflicts that were closed, or would be
  std::vector<ConflictEntry> examples{};  // in a plan, the first of them
  Plan plan{};
  RecoveryVerdict verdict{};
  bool operator==(const DropReply&) const = default;
};
// Closes conflicts in favor of their current versions. Changes nothing if a name matches no
// conflict (Error::not_found), or is a path with conflicts in several folders (Error::invalid).
struct ConflictDropRequest {
  using Reply = DropReply;
  std::string id;
  ConflictChoice choice{};
  bool dry_run = false;
  std::string plan{};  // as in ConflictRestoreRequest
  bool operator==(const ConflictDropRequest&) const = default;
};

}  // namespace syncline
