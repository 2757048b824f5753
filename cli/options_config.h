#pragma once
#include "cli/options.h"

namespace CLI {
class App;
}

namespace syncline {

// Declares `config`. Parsing sets `chosen` if it was given. `chosen` and `json` must outlive the
// parsing. Private to cli/options*.cpp.
void add_config_commands(CLI::App& app, std::optional<decltype(Command::what)>& chosen, bool& json);

}  // namespace syncline
