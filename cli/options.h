#pragma once
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "cli/doctor/doctor.h"
#include "cli/import/import.h"
#include "cli/lb/check.h"
#include "cli/lb/plan.h"
#include "cli/monitoring.h"
#include "protocol/control/control.h"

namespace syncline {

// One struct for each command that is more than a single request to the node.
struct StartNode {  // run, which synclined carries out
  std::vector<std::string> arguments;
};
struct SetUpNode {                     // init and join
  std::vector<std::string> arguments;  // for synclined
  std::string folder{};                // absolute
  bool joins = false;
  std::string token{};  // "-": read it from standard input
  bool dry_run = false;
};
struct RestartNode {};
struct NewKey {
  std::string folder = "uploads";  // its name
};
struct AddFolder {
  FolderAddRequest request;
  bool dry_run = false;
};
struct ShowStatus {
  bool watch = false;
  bool verbose = false;
};
struct RunVerify {
  bool repair = false;
};
struct RunRewind {
  RewindRequest request;
  bool asks = false;  // shows a dry run first, and asks for a confirmation
};
struct RunPurge {
  PurgeRequest request;
  bool asks = false;
};
struct ShowDeleted {
  DeletedRequest request;
};
struct ShowFolders {};
struct ShowDiff {
  std::string id;
};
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
struct ImportRsync {
  std::string file;  // - is standard input; empty for none
  std::vector<std::string> clients;
};
using Ask = ControlRequest;  // everything else is one request and its answer

struct Command {
  std::variant<StartNode, SetUpNode, RestartNode, NewKey, AddFolder, ShowStatus, ShowEvents,
               PrintMonitoring, RunVerify, RunRewind, RunPurge, ShowDeleted, ShowFolders, ShowDiff,
               PrintLb, CheckLb, ImportRsync, RunDoctor, Ask>
      what;
  std::string home;  // the node's home directory
  bool json = false;
  bool strict = false;  // wait: fail unless every member has confirmed
};

// Returns the command, or an exit status after printing a text: 0 after --help or --version, 2
// after a usage error.
std::variant<Command, int> parse_command_line(int argc, char** argv);

// Parses "500ms", "5s", "10m", "1h" or "7d"; a bare number is seconds. Returns nullopt if the text
// is malformed or the number is above a billion.
std::optional<std::uint64_t> parse_duration_ms(std::string_view text);

}  // namespace syncline
