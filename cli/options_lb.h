#pragma once
#include "cli/lb/check.h"
#include "cli/lb/plan.h"

namespace syncline {

struct PrintLb {
  LbOptions options;
  bool explain = false;
  std::string part;        // print only this one; empty: all
  std::string output_dir;  // write files there; empty: print
};
struct CheckLb {
  LbCheckOptions options;
  std::string folder;  // name; empty: the node's first
};

// Filled in while the command line is parsed.
struct LbCommands {
  PrintLb print;
  CheckLb checked;
  std::string app_server, checks, timeout = "5s";
};

}  // namespace syncline
