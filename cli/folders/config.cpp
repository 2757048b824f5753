#include "cli/folders/config.h"

#include <algorithm>

#include "cli/commands.h"
#include "cli/output.h"
#include "cli/table.h"

namespace syncline {
namespace {

const char* source_text(SettingEntry::Source source) {
  constexpr const char* kTexts[] = {"this server", "the cluster", "the cluster, for this folder"};
  return kTexts[static_cast<std::size_t>(source)];
}

Command add_config_action(Command config, const char* name, ConfigRequest::Action action,
                          const char* help) {
  using Action = ConfigRequest::Action;
  Command command = config.add(name, help);
  auto& request = command.values<ConfigRequest>();
  request.action = action;
  if (action != Action::list)
    command.option("KEY", request.key, "the name of a setting, as shown by `syncline config list`")
        .required();
  if (action == Action::set)
    command
        .option("VALUE", request.value, "the new value; separate the items of a list with commas")
        .required();
  if (action == Action::set || action == Action::unset)
    command.flag("--yes", request.yes, "confirm a change that deletes old versions sooner");
  command.option("--folder", request.folder, "apply only to this folder");
  command.runs([&request](const Context& context) {
    return ask_and_tell(context, request, [&](const ConfigReply& reply) {
      return render_config(reply, request.action);
    });
  });
  return command.with_json();
}

}  // namespace

std::string render_config(const ConfigReply& reply, ConfigRequest::Action action) {
  using Action = ConfigRequest::Action;
  const auto& settings = reply.settings;
  const auto is_like_first = [&](const SettingEntry& e) { return e.value == settings[0].value; };
  if (action == Action::get && !settings.empty() && std::ranges::all_of(settings, is_like_first))
    return printable(settings[0].value) + '\n';
  Table table({{"KEY"}, {"FOLDER"}, {"VALUE"}, {"SET BY"}});
  for (const SettingEntry& entry : settings)
    table.row({entry.key, entry.folder, entry.value,
               entry.is_default ? "default" : source_text(entry.source)});
  const bool is_change = action == Action::set || action == Action::unset;
  std::string out = table.text() + (is_change ? order_line(reply.absent) : "");
  for (const std::string& name : reply.archives)
    out += printable("the archive " + name) +
           " may keep its own value; to change that, run this command on the archive\n";
  return out;
}

void add_config_command(Command above) {
  using Action = ConfigRequest::Action;
  const Command config =
      above.add_group("config", "show and change the settings of the whole cluster");
  add_config_action(config, "list", Action::list,
                    "list the settings that are in effect on this server");
  add_config_action(config, "get", Action::get, "print the value of one setting").hidden();
  add_config_action(config, "set", Action::set,
                    "change a setting on all servers, without a restart");
  add_config_action(
      config, "unset", Action::unset,
      "remove a cluster-wide setting, so that each server's config.toml applies again");
}

}  // namespace syncline
