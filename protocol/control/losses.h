#pragma once
#include <cstdint>
#include <string>

#include "protocol/control/preview.h"

namespace syncline {

// The files and symlinks that a command would remove or replace, judged by their sizes and times.
struct LossesReply {
  PreviewGroup removed{}, replaced{};
  bool has_history = true;   // false if the folder's history is turned off
  std::uint64_t copies = 0;  // the number of files that LossesRequest::keep has copied
  std::string directory{};   // the absolute path of those copies
  bool operator==(const LossesReply&) const = default;
};
// Tells what a recovery command would remove or replace, and changes nothing in the folder. The
// reply comes after a walk of the folder. Fails if the folder cannot be listed, or a copy fails.
struct LossesRequest {
  using Reply = LossesReply;
  enum class Command : std::uint8_t {
    resume,          // `folder resume`; the files are those of the other servers
    accept_changes,  // `folder resume --accept-changes`; likewise
    restored,        // `folder resume --restored`
    refill,          // `folder refill`
    revert,          // `folder revert`
    overwrite,       // `conflicts restore`, which replaces the file at `path`
  };
  Command command = Command::resume;
  std::string folder{};  // name; optional with a single folder
  std::string path{};    // as in RevertRequest
  // Also copies those of this server's files into the store whose contents the command would not
  // leave in a conflict or in the history.
  bool keep = false;
  std::string owner{};  // as in FolderResumeRequest
  bool operator==(const LossesRequest&) const = default;
};

}  // namespace syncline
