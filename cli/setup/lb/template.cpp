#include "cli/setup/lb/template.h"

#include <kainjow/mustache.hpp>
#include <nlohmann/json.hpp>

#include "protocol/check.h"

namespace syncline {
namespace {

namespace mustache = kainjow::mustache;

constexpr std::pair<std::string_view, std::string_view> kTemplates[] = {
#include "lb_templates.inc"
};

mustache::data to_mustache(const nlohmann::json& value) {
  if (value.is_object()) {
    mustache::data object;
    for (const auto& [key, member] : value.items()) object.set(key, to_mustache(member));
    return object;
  }
  if (value.is_array()) {
    mustache::data list(mustache::data::type::list);
    for (const auto& item : value) list.push_back(to_mustache(item));
    return list;
  }
  if (value == false || value == "" || value == 0) return false;
  return value.is_string() ? value.get<std::string>() : value.dump();
}

// The library (4.1) drops a blank line only if a section on it was entered, so a skipped section
// would leave one. Puts an empty section that is always entered before each section.
std::string without_blank_sections(std::string_view source) {
  std::string out;
  for (; !source.empty(); source.remove_prefix(1)) {
    if (source.starts_with("{{#") || source.starts_with("{{^")) out += "{{^_}}{{/_}}";
    out += source.front();
  }
  return out;
}

}  // namespace

std::optional<std::string> render_template(std::string_view name, const nlohmann::json& values) {
  for (const auto& [known, source] : kTemplates) {
    if (known != name) continue;
    mustache::mustache parsed(without_blank_sections(source));
    CHECK(parsed.is_valid());
    parsed.set_custom_escape([](const std::string& text) { return text; });
    return parsed.render(to_mustache(values));
  }
  return std::nullopt;
}

}  // namespace syncline
