#pragma once
#include <string>

#include "protocol/control/control.h"

// What `syncline status` needs for --folder and --check.
namespace syncline {

// Returns the status without the other folders, their transfers and their problems. The state and
// the backlog of a server still cover all of its folders. Error::not_found: this server does not
// sync the folder.
Result<StatusReply> only_folder(StatusReply status, const std::string& folder);

// Blocks for the status of the node in `home`, of all folders if `folder` is empty. Errors: those
// of ask() and only_folder().
Result<StatusReply> ask_status(const std::string& home, const std::string& folder);

struct CheckResult {
  int exit_status;   // kCheckOk to kCheckUnknown
  std::string line;  // for standard output, with its newline
};

// Judges the outcome of ask_status() like a Nagios plugin. Only this server's own trouble is
// critical, so that one dead server does not raise a critical alert on all the others.
CheckResult judge_status(const Result<StatusReply>& status);

}  // namespace syncline
