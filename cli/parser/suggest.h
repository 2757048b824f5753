#pragma once
#include <optional>
#include <string>
#include <vector>

namespace CLI {
class App;
}

// Helps with command words that are short or mistyped. `words` is argv without the program's name.
namespace syncline {

// Spells out `invite`, `join`, `members`, `version` and `help [COMMAND]`.
std::vector<std::string> expand_short_forms(std::vector<std::string> words);

// Returns one line for an unknown or missing command: the likely one, and the list of commands.
// Returns nullopt if the command words are right.
std::optional<std::string> explain_wrong_command(const CLI::App& app,
                                                 const std::vector<std::string>& words);

}  // namespace syncline
