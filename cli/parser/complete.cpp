#include "cli/parser/complete.h"

#include <CLI/CLI.hpp>
#include <map>
#include <sstream>

#include "cli/parser/suggest.h"

namespace syncline {
namespace {

using Offers = std::map<std::string, std::string>;  // word, description

// Includes the options of the commands above, as far as `command` passes options on.
std::map<std::string, const CLI::Option*> long_options(const CLI::App* command) {
  std::map<std::string, const CLI::Option*> options;
  for (; command; command = command->get_fallthrough() ? command->get_parent() : nullptr)
    for (const CLI::Option* option : command->get_options())
      for (const std::string& name : option->get_lnames()) options.emplace("--" + name, option);
  return options;
}

// CLI11 shows the choices of an IsMember check only in the name of the type: "TEXT:{a,b}".
void offer_choices(const CLI::Option& option, Offers& offers) {
  const std::string type = option.get_type_name();
  const std::size_t open = type.find('{');
  if (open == std::string::npos) return;
  std::istringstream choices(type.substr(open + 1, type.find('}') - open - 1));
  for (std::string choice; std::getline(choices, choice, ',');) offers.emplace(choice, "");
}

void offer_commands(const CLI::App& group, Offers& offers) {
  for (const CLI::App* command : group.get_subcommands({})) {
    offers.emplace(command->get_name(), command->get_description());
    for (const CLI::App* below : command->get_subcommands({}))
      if (expand_short_forms({below->get_name()}).front() == command->get_name())
        offers.emplace(below->get_name(), below->get_description());
  }
  for (const CLI::Option* option : group.get_options())
    if (option->get_positional()) offer_choices(*option, offers);
}

}  // namespace

std::string complete_words(const CLI::App& app, std::vector<std::string> words) {
  if (words.empty()) return "";
  const std::string typed = words.back();
  words.pop_back();
  const CLI::App* command = &app;
  const CLI::Option* wants_value = nullptr;
  for (const std::string& word : expand_short_forms(std::move(words))) {
    if (std::exchange(wants_value, nullptr)) continue;
    const auto options = long_options(command);
    if (options.contains(word) && options.at(word)->get_items_expected_min() > 0)
      wants_value = options.at(word);
    for (const CLI::App* below : command->get_subcommands({}))
      if (below->get_name() == word) command = below;
  }
  Offers offers;
  if (wants_value) {
    offer_choices(*wants_value, offers);
  } else if (typed.starts_with('-')) {
    for (const auto& [name, option] : long_options(command))
      offers.emplace(name, option->get_description());
  } else {
    offer_commands(*command, offers);
  }
  std::string lines;
  for (const auto& [word, description] : offers)
    if (word.starts_with(typed)) lines += word + '\t' + description + '\n';
  return lines;
}

}  // namespace syncline
