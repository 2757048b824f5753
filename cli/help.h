#pragma once

namespace CLI {
class App;
}

namespace syncline {

// Makes `syncline --help` list the commands by task, and hides rare commands and options from every
// --help. They still work, and the man page has them. Call it after all commands are added.
void arrange_help(CLI::App& app);

}  // namespace syncline
