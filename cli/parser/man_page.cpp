#include "cli/parser/man_page.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "protocol/check.h"
#include "protocol/text/help_page.h"

namespace syncline {
namespace {

#include "man_frame.inc"

constexpr std::string_view kPlaceOfCommands = "@COMMANDS@\n";
// A shorter list is quicker to read again than to look up.
constexpr std::size_t kRepeatedOptionsMax = 5;

// Escapes plain text, and sets the words between backticks in bold.
std::string to_roff(std::string_view text) {
  std::string out;
  bool is_bold = false;
  for (const char c : text) {
    if (c == '`') {
      out += std::exchange(is_bold, !is_bold) ? "\\fR" : "\\fB";
    } else if (c == '\\') {
      out += "\\e";
    } else if (c == '-') {
      out += "\\-";
    } else if (c == '\'') {
      out += "\\(aq";
    } else {
      if (c == '.' && (out.empty() || out.back() == '\n')) out += "\\&";
      out += c;
    }
  }
  return out;
}

std::string roff_lines(std::string_view lines) { return ".EX\n" + to_roff(lines) + ".EE\n"; }

// Returns the paragraphs of `text`. One that begins with "Example" keeps its lines.
std::string roff_paragraphs(std::string_view text) {
  std::string out;
  while (!text.empty()) {
    const std::size_t blank_line = text.find("\n\n");
    const auto paragraph = text.substr(0, blank_line == text.npos ? text.npos : blank_line + 1);
    out +=
        ".PP\n" + (paragraph.starts_with("Example") ? roff_lines(paragraph) : to_roff(paragraph));
    text.remove_prefix(std::min(paragraph.size() + 1, text.size()));
  }
  return out;
}

std::vector<std::string> roff_options(const CLI::App& command) {
  std::vector<std::string> entries;
  for (const CLI::Option* option : command.get_options()) {
    if (option == command.get_help_ptr() || option->check_lname("json")) continue;
    entries.push_back(fmt::format(".TP\n\\fB{}\\fR\n{}\n", to_roff(help::label(*option)),
                                  to_roff(help::description(*option))));
  }
  return entries;
}

std::string roff_commands(const CLI::App& group, std::string_view texts) {
  std::string out;
  std::map<std::vector<std::string>, std::string> first_with_options;
  for (const CLI::App* command : group.get_subcommands({})) {
    const std::string name = help::full_name(*command);
    const help::Text text = help::text_of(name, texts);
    out += fmt::format(".SS \"{}\"\n", name) + roff_lines(help::usage(*command)) +
           roff_paragraphs(text.summary) + roff_paragraphs(text.details);
    const auto options = roff_options(*command);
    const auto [first, is_first] = first_with_options.try_emplace(options, name);
    if (is_first || options.size() <= kRepeatedOptionsMax)
      out += fmt::format("{}", fmt::join(options, ""));
    else
      out += fmt::format(".PP\nThe options are those of \\fB{}\\fR.\n", first->second);
    out += roff_commands(*command, texts);
  }
  return out;
}

}  // namespace

std::string man_page(const CLI::App& program, std::string_view texts) {
  std::string page(kManFrame);
  const std::size_t place = page.find(kPlaceOfCommands);
  CHECK(place != page.npos);
  return page.replace(place, kPlaceOfCommands.size(), roff_commands(program, texts));
}

}  // namespace syncline
