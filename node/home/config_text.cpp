#include <fmt/format.h>

#include <algorithm>
#include <cctype>

#include "node/home/setting_table.h"
#include "node/home/toml_library.h"
#include "protocol/limits.h"
#include "protocol/text/decode.h"

// Writes config.toml.
namespace syncline {

// A TOML basic string.
static std::string toml_string(std::string_view text) {
  std::string out = "\"";
  for (const char ch : text) {
    const auto byte = static_cast<unsigned char>(ch);
    if (ch == '"' || ch == '\\') {
      out += '\\';
      out += ch;
    } else if (byte < 0x20 || byte == 0x7f) {
      out += fmt::format("\\u{:04x}", byte);
    } else {
      out += ch;
    }
  }
  return out + '"';
}

static std::string toml_text(const SettingValue& value) {
  if (const auto* text = value.as<std::string>()) return toml_string(*text);
  const auto* list = value.as<SettingValue::List>();
  if (!list) return typed_text(value);
  std::string items;
  for (const SettingValue& item : *list) items += (items.empty() ? "" : ", ") + toml_text(item);
  return "[" + items + "]";
}

static std::string setting_line(const Setting& setting) {
  if (setting.placeholder) return setting.placeholder;
  return fmt::format("{} = {}\n", setting.name, toml_text(setting.field.get()));
}

// Removes the first line from `text`, and returns it without its line break.
static std::string_view pop_config_line(std::string_view& text) {
  const std::string_view line = text.substr(0, text.find('\n'));
  text.remove_prefix(std::min(text.size(), line.size() + 1));
  return line;
}

static std::string section_text(const Settings& settings) {
  std::string out;
  for (const Setting& setting : settings) {
    for (std::string_view comment = setting.comment; !comment.empty();) {
      const std::string_view line = pop_config_line(comment);
      out += line.empty() ? "\n" : fmt::format("# {}\n", line);
    }
    out += setting_line(setting);
  }
  return out;
}

static std::string named_heading(std::string_view group, std::string_view name) {
  const bool is_bare = std::ranges::all_of(
      name, [](unsigned char c) { return c < 0x80 && (std::isalnum(c) || c == '-' || c == '_'); });
  return fmt::format("[{}.{}]\n", group, is_bare ? std::string(name) : toml_string(name));
}

static std::string folder_heading(std::string_view name) { return named_heading("folders", name); }

std::string config_text(const Config& config) {
  Config c = config;  // the rows can also write, so they need a configuration that is not const
  std::string out =
      "# The settings of this server. After a change, run: syncline restart\n"
      "# What `syncline config set` has set for the cluster overrides them: see "
      "`syncline config list`.\n";
  out += section_text(top_settings(c));
  out += "\n[limits]\n" + section_text(limits_settings(c));
  out +=
      "\n# Further hooks, such as one for alerts, get sections [hooks.NAME] with the same keys.\n";
  out += "[hook]\n" + section_text(hook_settings(c.hook));
  for (auto& [name, hook] : c.hooks)
    out += '\n' + named_heading("hooks", name) + section_text(hook_settings(hook));
  out += "\n[balancer]\n" + section_text(balancer_settings(c.balancer));
  for (auto& [name, folder] : c.folders) {
    out +=
        "\n# Each folder has a section like this one. `syncline folder add` and `remove` set "
        "its path.\n";
    out += folder_heading(name) + section_text(folder_settings(folder));
  }
  return out;
}

constexpr std::array<std::string_view, 3> kKeysOfWithFolder{"path", "durability", "mode"};

// Returns the lines of those keys of with_folder() that do not have their default.
static std::string changed_folder_lines(FolderSettings folder) {
  FolderSettings unchanged;
  const Settings rows = folder_settings(folder), defaults = folder_settings(unchanged);
  std::string lines;
  for (const std::string_view key : kKeysOfWithFolder) {
    const std::string line = setting_line(*find_setting(rows, key));
    if (line != setting_line(*find_setting(defaults, key))) lines += line;
  }
  return lines;
}

// Returns `text` without the three keys that with_folder() sets, and with `added` at the top of the
// section.
static std::string replace_folder_keys(std::string_view text, const toml::table& section,
                                       const std::string& added) {
  const auto is_replaced = [&](std::uint32_t line) {
    return std::ranges::any_of(kKeysOfWithFolder, [&](std::string_view key) {
      const toml::node* value = section.get(key);
      return value && line >= value->source().begin.line && line <= value->source().end.line;
    });
  };
  std::string out;
  for (std::uint32_t number = 1; !text.empty(); ++number) {
    const std::string_view line = pop_config_line(text);
    if (!is_replaced(number)) out.append(line).append("\n");
    if (number == section.source().begin.line) out += added;
  }
  return out;
}

Result<std::string> with_folder(std::string_view bytes, const std::string& file,
                                const std::string& name, const FolderSettings& settings) {
  const std::string text = decode_text(bytes);
  auto expected = parse_config(text, file);
  if (!expected) return std::unexpected(expected.error());
  FolderSettings& folder = expected->folders[name];
  folder.path = settings.path;
  folder.durability = settings.durability;
  folder.mode = settings.mode;
  const std::string added = changed_folder_lines(folder);
  const toml::parse_result parsed = toml::parse(text);
  const toml::table* section = parsed.table()["folders"][name].as_table();
  std::string changed = section ? replace_folder_keys(text, *section, added)
                                : fmt::format("{}\n{}{}", text, folder_heading(name), added);
  // TOML has other ways to write a table. Editing lines could damage those.
  if (const auto result = parse_config(changed, file); result && *result == *expected)
    return changed;
  return fail(
      Error::Code::invalid,
      fmt::format("{}: cannot set the path of {}; give each of at most {} folders a section "
                  "[folders.NAME]",
                  file, name, limits::folders));
}

}  // namespace syncline
