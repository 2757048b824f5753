#pragma once
#include "cli/options.h"

namespace CLI {
class App;
}

namespace syncline {

// Declares `key` and its commands. Parsing sets `chosen` if one of them was given. `chosen` and
// `json` must outlive the parsing. Private to cli/options*.cpp.
void add_key_commands(CLI::App& app, std::optional<decltype(Command::what)>& chosen, bool& json);

}  // namespace syncline
