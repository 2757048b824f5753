#include "cli/options_config.h"

#include <CLI/CLI.hpp>

namespace syncline {

void add_config_commands(CLI::App& app, std::optional<decltype(Command::what)>& chosen,
                         bool& json) {
  using Action = ConfigRequest::Action;
  auto* config = app.add_subcommand("config", "show and change the settings of the whole farm");
  config->fallthrough()->require_subcommand(1);
  const auto request = std::make_shared<ConfigRequest>();
  const auto add = [&](const char* name, Action action, const char* help) {
    CLI::App* command = config->add_subcommand(name, help)->fallthrough();
    if (action != Action::list)
      command->add_option("KEY", request->key, "a key from `syncline config list`")->required();
    if (action == Action::set)
      command->add_option("VALUE", request->value, "a list is written with commas")->required();
    if (action == Action::set || action == Action::unset)
      command->add_flag("--yes", request->yes, "even if the history then ends sooner");
    command->add_option("--folder", request->folder, "only the folder of this name");
    command->add_flag("--json", json, "print JSON");
    command->callback([&chosen, request, action] {
      request->action = action;
      chosen = Ask(*request);
    });
  };
  add("list", Action::list, "list the settings that are in force on this server");
  add("get", Action::get, "print one setting");
  add("set", Action::set, "change a setting on all servers, without a restart");
  add("unset", Action::unset, "let each server's config.toml decide again");
}

}  // namespace syncline
