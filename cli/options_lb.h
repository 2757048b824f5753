#pragma once
#include <array>

#include "cli/options.h"

namespace CLI {
class App;
}

// Private to cli/options*.cpp: `syncline lb ...` and `syncline import`.
namespace syncline {

struct LbCommands {
  std::array<CLI::App*, std::size(kLbPrograms)> programs{};
  CLI::App *check = nullptr, *import = nullptr;
  // Filled in while the command line is parsed.
  PrintLb print;
  CheckLb checked;
  ImportRsync imported;
  std::string app_server, checks, timeout = "5s";
};

// Declares the commands. `commands` and `json` must outlive the parsing.
void add_lb_commands(CLI::App& app, LbCommands& commands, bool& json);

// Call after parsing. Returns whether one of these commands was given, and then sets `out.what`.
bool take_lb_command(const LbCommands& commands, Command& out);

}  // namespace syncline
