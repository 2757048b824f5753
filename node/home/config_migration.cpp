#include "node/home/config_migration.h"

#include <fmt/format.h>

#include <algorithm>

#include "protocol/old_names.h"

namespace syncline {
namespace {

constexpr Renaming kRenamedSettings[] = {{"bootstrap", "begin"},
                                         {"mass_change", "brake"},
                                         {"mass_change_files", "brake_files"},
                                         {"mass_change_percent", "brake_percent"}};

Status rename_settings(toml::table& table, const std::string& file) {
  for (const auto& [current, old] : kRenamedSettings) {
    const auto found = table.find(old);
    if (found == table.end()) continue;
    const toml::source_region place = found->first.source();
    if (table.contains(current))
      return fail(Error::Code::invalid,
                  fmt::format("{}:{}: \"{}\" is the old name of \"{}\": remove one of them", file,
                              place.begin.line, old, current));
    table.insert(toml::key(current, place), std::move(found->second));
    table.erase(old);
  }
  return {};
}

void rename_events(toml::array& events) {
  for (toml::node& event : events)
    if (auto* name = event.as_string()) *name = std::string(current_name(kRenamedEvents, **name));
}

}  // namespace

std::string migrate_event_list(std::string_view list) {
  std::string migrated;
  while (!list.empty()) {
    const std::size_t size =
        std::max<std::size_t>(1, std::min(list.find_first_of(", "), list.size()));
    migrated += current_name(kRenamedEvents, list.substr(0, size));
    list.remove_prefix(size);
  }
  return migrated;
}

Status migrate_config(toml::table& config, const std::string& file) {
  if (auto* balancer = config["balancer"].as_table()) balancer->erase("agent");
  if (auto* events = config["hook"]["events"].as_array()) rename_events(*events);
  Status renamed = rename_settings(config, file);
  if (auto* folders = config["folders"].as_table()) {
    for (auto&& [name, section] : *folders)
      if (renamed && section.is_table()) renamed = rename_settings(*section.as_table(), file);
  }
  return renamed;
}

}  // namespace syncline
