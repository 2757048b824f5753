#pragma once
#include <string>

namespace syncline {

struct RunOptions {
  std::string home;  // absolute
};

// Runs the node until SIGTERM or SIGINT, and returns 0. On failure, prints one line to standard
// error and returns 1.
int run_node(const RunOptions& options);

}  // namespace syncline
