#include "cli/help.h"

#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <sstream>

#include "cli/suggest.h"

namespace syncline {
namespace {

struct Task {
  const char* title;
  const char* commands;
};
// The first three have the twelve commands that a newcomer needs.
constexpr Task kTasks[] = {
    {"Set up", "init invite join import lb"},
    {"See how it goes", "status ui doctor conflicts"},
    {"Get files back", "deleted undelete rewind"},
    {"Look after servers", "drain resume restart cluster key"},
    {"Look after folders", "folder config verify"},
    {"Use the history", "history restore approve reject"},
    {"Connect other programs", "wait events monitoring"},
};

// `conflicts` and `config list` show the same.
constexpr std::pair<const char*, const char*> kRareCommands[] = {{"conflicts", "list"},
                                                                 {"config", "get"}};
constexpr std::string_view kRareOptions[] = {"--agent-port", "--checks",     "--durability",
                                             "--explain",    "--http-port",  "--probes",
                                             "--read-path",  "--ready-path", "--server-header"};

void hide_rare_options(CLI::App& command) {
  for (CLI::Option* option : command.get_options())
    if (std::ranges::count(kRareOptions, option->get_name()) > 0) option->group("");
  for (CLI::App* below : command.get_subcommands({})) hide_rare_options(*below);
}

std::string help_by_task(const CLI::App* app, const std::string&, CLI::AppFormatMode) {
  std::string text = app->get_description() + "\nUsage: syncline COMMAND [OPTIONS]\n";
  for (const Task& task : kTasks) {
    text += fmt::format("\n{}:\n", task.title);
    std::istringstream names(task.commands);
    for (std::string name; names >> name;) {
      const CLI::App* command = app;
      for (const std::string& word : expand_short_forms({name}))
        command = command->get_subcommand(word);
      text += fmt::format("  {:<12}{}\n", name, command->get_description());
    }
  }
  return text +
         "\n`syncline help COMMAND` shows its options. Most take --json, and all take --home DIR.\n"
         "`man syncline` also has the rare options, and the commands for containers: run, ready,\n"
         "begin. `syncline version` prints the release.\n";
}

}  // namespace

void arrange_help(CLI::App& app) {
  for (const auto& [above, name] : kRareCommands)
    app.get_subcommand(above)->get_subcommand(name)->group("");
  hide_rare_options(app);
  app.formatter_fn(help_by_task);
}

}  // namespace syncline
