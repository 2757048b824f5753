#include "cli/parser/command_line.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <span>
#include <sstream>

#include "cli/commands.h"
#include "cli/exit_status.h"
#include "cli/parser/complete.h"
#include "cli/parser/man_page.h"
#include "cli/parser/parser.h"
#include "cli/parser/suggest.h"
#include "cli/system.h"
#include "protocol/text/help_page.h"

namespace syncline {
namespace {

#include "help_texts.inc"

// An empty argument is nearly always an unset shell variable. Ignoring it would select a default
// such as "everything" or "the first".
bool is_empty_argument(std::string_view argument) {
  return argument.empty() ||
         (argument.starts_with("--") && argument.find('=') == argument.size() - 1);
}

std::string help_by_group(const CLI::App* app) {
  std::string text = app->get_description() + "\nUsage: syncline COMMAND [OPTIONS]\n";
  for (const HelpGroup& group : help_groups()) {
    text += fmt::format("\n{}:\n", group.title);
    std::istringstream names(group.commands);
    for (std::string name; names >> name;) {
      const CLI::App* command = app;
      for (const std::string& word : expand_short_forms({name}))
        command = command->get_subcommand(word);
      text += fmt::format("  {:<12}{}\n", name, command->get_description());
    }
  }
  return text + help_footer();
}

void declare_commands(Parser& parser) {
  CLI::App& app = parser.app;
  app.formatter_fn([](const CLI::App* command, const std::string&, CLI::AppFormatMode) {
    return command->get_parent() ? help::page(*command, kHelpTexts) : help_by_group(command);
  });
  app.require_subcommand(1);
  app.set_version_flag("--version", "syncline " SYNCLINE_VERSION);
  app.add_option("--home", parser.context.home,
                 "the state directory, with the keys and the index (or set SYNCLINE_HOME)")
      ->type_name("DIR")
      ->envname("SYNCLINE_HOME");
  add_all_commands({parser, app});
}

// Other users can read our arguments for as long as we run.
void wipe_secrets(const Parser& parser, std::span<char*> arguments) {
  for (const CLI::Option* option : parser.secrets)
    for (const std::string& secret : option->results())
      for (char* argument : arguments)
        if (argument == secret) std::fill_n(argument, secret.size(), '*');
}

int run_parsed(Parser& parser, int usage_status) {
  const CLI::App* command = &parser.app;
  while (!command->get_subcommands().empty()) command = command->get_subcommands().front();
  std::string& home = parser.context.home;
  if (home.empty())
    home = default_home(user_is_root(), std::getenv("XDG_STATE_HOME"), std::getenv("HOME"))
               .value_or("");
  if (home.empty() && !parser.without_home.contains(command)) {
    fmt::print(stderr, "syncline: cannot determine the state directory; name it with --home DIR\n");
    return usage_status;
  }
  return parser.runs.at(command)(parser.context);
}

int parse_and_run(int argc, char** argv, int usage_status) {
  const std::span<char*> arguments(argv + std::min(argc, 1), argv + argc);
  const bool completing = argc > 1 && argv[1] == std::string_view("__complete");
  if (!completing && std::ranges::any_of(arguments, is_empty_argument)) {
    fmt::print(stderr,
               "syncline: an argument is empty; check whether a shell variable is not set\n");
    return usage_status;
  }
  Parser parser;
  declare_commands(parser);
  if (completing) {
    fmt::print("{}", complete_words(parser.app, {argv + 2, argv + argc}));
    return kDone;
  }
  if (argc == 2 && argv[1] == std::string_view("__man")) {  // for the installation
    fmt::print("{}", man_page(parser.app, kHelpTexts));
    return kDone;
  }
  const auto words = expand_short_forms({arguments.begin(), arguments.end()});
  try {
    parser.app.parse(std::vector(words.rbegin(), words.rend()));  // CLI11 takes them from the back
  } catch (const CLI::ParseError& error) {
    if (error.get_exit_code() == 0) return parser.app.exit(error);
    const auto wrong = explain_wrong_command(parser.app, words);
    fmt::print(stderr, "syncline: {}\n", wrong.value_or(printable(error.what()) + "; see --help"));
    return usage_status;
  }
  wipe_secrets(parser, arguments);
  parser.context.words.assign(arguments.begin(), arguments.end());
  return run_parsed(parser, usage_status);
}

}  // namespace

int run_command_line(int argc, char** argv) {
  // A monitoring system would take the usual statuses for WARNING and CRITICAL.
  const bool is_check = std::count(argv, argv + argc, std::string_view("--check")) > 0;
  const int status = parse_and_run(argc, argv, is_check ? kCheckUnknown : kUsageError);
  // The stream remembers every failed write, so no command can overlook one.
  if (std::fflush(stdout) == 0 && !std::ferror(stdout)) return status;
  std::fputs("syncline: cannot write to standard output\n", stderr);
  if (is_check) return kCheckUnknown;
  return status == kDone ? kFailed : status;
}

}  // namespace syncline
