#pragma once
#include <string>
#include <vector>

#include "protocol/error.h"

namespace syncline {

struct ProcessResult {
  int status = 0;      // the exit status
  std::string output;  // standard output, up to about limits::control_reply_bytes
};

// Runs a program without a shell, and waits for its end. It shares our standard input and standard
// error. Fails with Error::io if it cannot be started, or if a signal ends it.
Result<ProcessResult> run_process(std::vector<std::string> words);

// Returns the path of the synclined beside this program, else just that name, for a search in PATH.
std::string synclined_program();

// Returns the path as an absolute one, for a process that has another working directory.
std::string absolute_path(const std::string& path);

}  // namespace syncline
