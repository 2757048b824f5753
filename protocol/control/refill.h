#pragma once
#include <cstdint>
#include <string>
#include <vector>

#include "protocol/control/recovery.h"

namespace syncline {

// The progress or the result of a RefillRequest.
struct RefillReply {
  std::uint64_t run = 0;
  bool done = false;                 // the folder is in service again, and lacks nothing
  std::uint64_t files = 0;           // read, and found as the cluster has them
  std::uint64_t reset = 0;           // directories whose attributes differed
  std::uint64_t missing = 0;         // entries that were changed or gone, and are fetched again
  std::uint64_t set_aside = 0;       // entries that were moved out of the folder
  std::vector<std::string> paths{};  // the first limits::status_held of those
  std::string directory{};           // where they are now; an absolute path
  RecoveryVerdict verdict{};
  bool operator==(const RefillReply&) const = default;
};
// Makes this node's copy of a folder equal to the other members', and publishes nothing of what
// differs. Repeat the request with `run` until the reply says `done`. Error::refused: no other
// member has the folder, or it only sends. Error::busy: another folder is being refilled.
struct RefillRequest {
  using Reply = RefillReply;
  std::string name;                   // of the folder; optional with a single one
  std::uint64_t run = 0;              // from an earlier reply; 0 starts a run, or joins it
  std::uint64_t timeout_ms = 10'000;  // until a progress reply; at most limits::wait_timeout_ms
  bool operator==(const RefillRequest&) const = default;
};

}  // namespace syncline
