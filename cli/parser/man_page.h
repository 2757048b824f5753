#pragma once
#include <string>
#include <string_view>

namespace CLI {
class App;
}

namespace syncline {

// Returns syncline(1) in the format of man(7). The commands and their options, including those that
// --help hides, come from `program`. Their descriptions come from `texts`, which has the format of
// cli/help.txt, and the general sections from cli/syncline.1.in.
std::string man_page(const CLI::App& program, std::string_view texts);

}  // namespace syncline
