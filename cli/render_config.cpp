#include <algorithm>

#include "cli/render.h"

namespace syncline {

static const char* source_text(SettingEntry::Source source) {
  constexpr const char* kTexts[] = {"this server", "the farm", "the farm, for this folder"};
  return kTexts[static_cast<std::size_t>(source)];
}

std::string render(const ConfigReply& reply, ConfigRequest::Action action) {
  using Action = ConfigRequest::Action;
  const auto& settings = reply.settings;
  const auto is_like_first = [&](const SettingEntry& e) { return e.value == settings[0].value; };
  if (action == Action::get && !settings.empty() && std::ranges::all_of(settings, is_like_first))
    return printable(settings[0].value) + '\n';
  Table table({{"KEY"}, {"FOLDER"}, {"VALUE"}, {"SET BY"}});
  for (const SettingEntry& entry : settings)
    table.row({entry.key, entry.folder, entry.value, source_text(entry.source)});
  const bool is_change = action == Action::set || action == Action::unset;
  return table.text() + (is_change ? render(OrderReply{reply.absent}) : "");
}

}  // namespace syncline
