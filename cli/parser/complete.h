#pragma once
#include <string>
#include <vector>

namespace CLI {
class App;
}

namespace syncline {

// Answers `syncline __complete WORDS`, which the scripts in scripts/packaging/completion call. The
// last word is the one being typed, and may be empty. Returns a line "WORD<tab>DESCRIPTION" for
// each command, option or choice of `app` that fits. Returns "" where a file name may follow.
std::string complete_words(const CLI::App& app, std::vector<std::string> words);

}  // namespace syncline
