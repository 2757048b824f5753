#include "cli/parser/suggest.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <CLI/CLI.hpp>
#include <algorithm>

#include "protocol/text/spelling.h"
#include "protocol/text/text.h"

namespace syncline {
namespace {

// Returns the index of the first word from `at` on that is no option; words.size() if none.
std::size_t next_command_word(const std::vector<std::string>& words, std::size_t at) {
  while (at < words.size() && words[at].starts_with('-'))
    at += words[at] == "--home" || words[at] == "--folder" ? 2u : 1u;
  return std::min(at, words.size());
}

// Looks one level down, too: `evict` finds `cluster evict`. Returns "" if nothing is close.
std::string closest_command(const CLI::App& group, std::string_view word) {
  for (std::size_t edits = 0; edits <= 2 && 2 * edits < word.size(); ++edits) {
    for (const CLI::App* command : group.get_subcommands({}))
      if (within_edits(word, command->get_name(), edits)) return command->get_name();
    for (const CLI::App* command : group.get_subcommands({}))
      for (const CLI::App* below : command->get_subcommands({}))
        if (within_edits(word, below->get_name(), edits))
          return command->get_name() + " " + below->get_name();
  }
  return "";
}

}  // namespace

std::vector<std::string> expand_short_forms(std::vector<std::string> words) {
  const auto word = words.begin() + static_cast<std::ptrdiff_t>(next_command_word(words, 0));
  if (word == words.end()) return words;
  if (*word == "help") {
    words.erase(word);
    words.push_back("--help");
    return expand_short_forms(std::move(words));
  }
  if (*word == "version") *word = "--version";
  if (*word == "invite" || *word == "join" || *word == "members") words.insert(word, "cluster");
  return words;
}

std::optional<std::string> explain_wrong_command(const CLI::App& app,
                                                 const std::vector<std::string>& words) {
  const CLI::App* group = &app;
  for (std::size_t at = next_command_word(words, 0);; at = next_command_word(words, at + 1)) {
    std::vector<std::string> names;
    for (const CLI::App* command : group->get_subcommands({})) names.push_back(command->get_name());
    if (names.empty() || group->get_option_no_throw("PATH")) return std::nullopt;
    if (at == words.size()) {
      if (group->get_require_subcommand_min() == 0) return std::nullopt;
      return fmt::format("name a command: {}", fmt::join(names, ", "));
    }
    const auto is_named = [&](const CLI::App* command) { return command->check_name(words[at]); };
    if (group->get_subcommands(is_named).empty()) {
      const std::string closest = closest_command(*group, words[at]);
      return fmt::format("unknown command `{}`.{} Commands: {}", printable(words[at]),
                         closest.empty() ? "" : " Did you mean `" + closest + "`?",
                         fmt::join(names, ", "));
    }
    group = group->get_subcommand(words[at]);
  }
}

}  // namespace syncline
