#pragma once
#include "cli/options.h"

namespace CLI {
class App;
}

namespace syncline {

// Declares `events`, `ui` and `monitoring`. Parsing sets `chosen` if one of them was given.
// `chosen` and `json` must outlive the parsing. Private to cli/options*.cpp.
void add_monitoring_commands(CLI::App& app, std::optional<decltype(Command::what)>& chosen,
                             bool& json);

}  // namespace syncline
