#pragma once
#include <cstdint>
#include <string>
#include <vector>

#include "protocol/control/recovery.h"

// The request behind `syncline history purge`.
namespace syncline {

// The steps of a purge, in their order.
enum class PurgePhase : std::uint8_t {
  catching_up,  // waits for the members' versions, because a purge covers only what was replaced
  selecting,    // searches all members' histories for the paths, and for their earlier names
  planned,      // a dry run waits here for its confirmation
  ordering,     // writes the orders, which replicate
  settling,     // waits until the members know each other's versions
  erasing,      // asks every member what it still has, until it has nothing or makes no progress
  over,
};

// The progress or the result of a PurgeRequest. Each list has its first limits::history_listed.
struct PurgeReply {
  // A file that is not purged, although it has, or may have, some of the purged contents.
  struct Related {
    std::string path, why;
    bool operator==(const Related&) const = default;
  };
  std::vector<std::string> absent{};    // members that get the order when they are linked again
  std::vector<std::string> archives{};  // other members that give up no version for this order
  std::uint64_t run = 0;
  PurgePhase phase = PurgePhase::over;
  std::uint64_t count = 0, total = 0;  // of the work in this phase; `total` is 0 if it is unknown
  std::string folder{}, path{}, pattern{};  // `path` is "" for the whole folder
  // These are filled in at PurgePhase::planned and PurgePhase::over.
  std::vector<std::string> matches{}, earlier_names{};
  std::vector<Related> related{};
  std::uint64_t match_count = 0, earlier_name_count = 0, related_count = 0;
  std::uint64_t current = 0;  // selected files that are not deleted, and keep their contents
  bool untraced = false;      // there were too many files to search for all their earlier names
  std::string failure{};      // left_text() of the verdict
  RecoveryVerdict verdict{};
  bool operator==(const PurgeReply&) const = default;
};

// Erases the past of `path` and of all below it, and that of its earlier names. Repeat the request
// with `run` until the phase is `over`, or with `dry_run` until it is `planned`. Repeating it then
// without `dry_run` confirms that plan. Error::not_found: no member knows such a path.
struct PurgeRequest {
  using Reply = PurgeReply;
  std::string folder, path;  // a pattern if it has wildcards, and this node knows no such path
  bool dry_run = false;
  std::uint64_t run = 0;  // from an earlier reply; 0 starts a run
  // Until a progress reply. With 0 there is none, and a `failure` comes as Error::refused, unless
  // it is only about members that are down.
  std::uint64_t timeout_ms = 0;
  // The caller knows that the file had no other name. The search for one reads the whole history.
  bool never_renamed = false;
  bool operator==(const PurgeRequest&) const = default;
};

}  // namespace syncline
