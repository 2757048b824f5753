#pragma once
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <cctype>
#include <sstream>
#include <string>
#include <string_view>

// Lays out a command's --help, for both `syncline` and `synclined`. CLI11's own layout shows C++
// types and validators, and does not wrap lines. This is only a header because CLI11 is slow to
// compile: include it from a file that needs CLI11 anyway. Thread-safe.
namespace syncline::help {

inline constexpr std::size_t kColumns = 100, kLabelColumns = 26;

// Returns the words that run the command, such as "syncline folder add".
inline std::string full_name(const CLI::App& command) {
  const CLI::App* above = command.get_parent();
  return (above ? full_name(*above) + ' ' : "") + command.get_name();
}

// What is written about one command. Both parts are views of the texts that they were found in.
struct Text {
  std::string_view summary;  // the first paragraphs and the examples
  std::string_view details;  // only for the man page
};

// Returns the lines of `texts` below the heading "[NAME]", or nothing if there is no such heading.
inline Text text_of(const std::string& name, std::string_view texts) {
  constexpr std::string_view kDetails = "\nDetails:\n";
  const std::string heading = "\n[" + name + "]\n";
  const std::size_t start = texts.find(heading);
  if (start == std::string_view::npos) return {};
  texts.remove_prefix(start + heading.size());
  texts = texts.substr(0, texts.find("\n["));
  const std::size_t details = texts.find(kDetails);
  if (details == std::string_view::npos) return {texts, {}};
  return {texts.substr(0, details), texts.substr(details + kDetails.size())};
}

// Returns the placeholder for an option's value. Unless the option or its check has named one, it
// is N for a number, and otherwise the last word of the option: DIR for --output-dir.
inline std::string value_name(const CLI::Option& option) {
  std::string name = option.get_type_name();  // "TYPE" or "TYPE:CHECK"
  if (name.starts_with("TEXT:")) name.erase(0, name.find(':') + 1);
  if (name.starts_with('{')) {
    std::ranges::replace(name, ',', '|');
    return name.substr(1, name.size() - 2);
  }
  if (name == "UINT") return "N";
  if (name != "TEXT") return name;
  name = option.get_name();
  for (char& c : name) c = static_cast<char>(std::toupper(static_cast<unsigned char>(c)));
  return name.substr(name.rfind('-') + 1);
}

inline std::string label(const CLI::Option& option) {
  if (option.get_positional()) return option.get_name();
  const std::string names = fmt::format("--{}", fmt::join(option.get_lnames(), ", --"));
  return option.get_items_expected_min() == 0 ? names : names + ' ' + value_name(option);
}

// Returns an entry of a list with two columns. The text is wrapped within the right column.
inline std::string row(const std::string& left, const std::string& text) {
  std::string out, line = "  " + left;
  if (line.size() >= kLabelColumns) out = std::exchange(line, "") + '\n';
  std::istringstream words(text);
  for (std::string word; words >> word;) {
    if (line.size() + 1 + word.size() > kColumns) out += std::exchange(line, "") + '\n';
    line = fmt::format("{:<{}} {}", line, kLabelColumns, word);
  }
  return out + line + '\n';
}

inline std::string description(const CLI::Option& option) {
  const std::string usual = option.get_default_str();
  return option.get_description() + (usual.empty() ? "" : " (default: " + usual + ")");
}

inline std::string row(const CLI::Option& option) {
  return row(label(option), description(option));
}

inline std::string usage(const CLI::App& command) {
  std::string line = "  " + full_name(command);
  const bool needs_command = command.get_require_subcommand_min() > 0;
  const std::string with_command =
      command.get_subcommands({}).empty() ? "" : line + " COMMAND [OPTIONS]\n";
  for (const CLI::Option* option : command.get_options()) {
    const std::string words = label(*option) + (option->get_expected_max() > 1 ? "..." : "");
    if (option->get_required())
      line += ' ' + words;
    else if (option->get_positional())
      line += " [" + words + ']';
  }
  return needs_command ? with_command : line + " [OPTIONS]\n" + with_command;
}

inline std::string section(const char* title, const std::string& rows) {
  return rows.empty() ? "" : fmt::format("\n{}:\n{}", title, rows);
}

// Returns the whole help. `texts` has each command's paragraph and examples; see cli/help.txt.
inline std::string page(const CLI::App& command, std::string_view texts) {
  std::string commands, arguments, options;
  for (const CLI::App* below : command.get_subcommands({}))
    if (!below->get_group().empty()) commands += row(below->get_name(), below->get_description());
  for (const CLI::Option* option : command.get_options()) {
    if (option->get_group().empty() || option == command.get_help_ptr()) continue;
    std::string& rows = option->get_positional() ? arguments : options;
    rows += row(*option);
  }
  for (const CLI::App* above = command.get_parent(); above; above = above->get_parent())
    if (const CLI::Option* home = above->get_option_no_throw("--home")) options += row(*home);
  const std::string text(text_of(full_name(command), texts).summary);
  return (text.empty() ? command.get_description() + '\n' : text) +
         section("Usage", usage(command)) + section("Commands", commands) +
         section("Arguments", arguments) + section("Options", options);
}

}  // namespace syncline::help
