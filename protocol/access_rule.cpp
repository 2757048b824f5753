#include "protocol/access_rule.h"

#include <vector>

#include "protocol/extension_field.h"

namespace syncline {

constexpr std::uint64_t kWentWithDirectoryTag = 5;  // in Record::extensions
constexpr std::string_view kWebConfig = "web.config";

bool is_access_rule(std::string_view path) {
  const std::string_view name = path.substr(path.rfind('/') + 1);
  return name == kUsualRuleNames.front() ||
         (name.size() == kWebConfig.size() &&
          std::ranges::binary_search(web_config_spellings(), name));
}

std::span<const std::string> web_config_spellings() {
  static const std::vector<std::string> spellings = [] {
    std::vector<std::string> names{""};
    for (const char lower : kWebConfig) {
      std::vector<std::string> longer;
      for (const std::string& name : names) {
        if (lower != '.') longer.push_back(name + static_cast<char>(lower - 'a' + 'A'));
        longer.push_back(name + lower);
      }
      names = std::move(longer);
    }
    return names;
  }();
  return spellings;
}

std::optional<Hlc> went_with_directory(const Record& record) {
  if (record.content.kind != Kind::deleted || !is_access_rule(record.path)) return std::nullopt;
  return number_field(record, kWentWithDirectoryTag).transform([](auto n) { return Hlc{n}; });
}

void set_went_with_directory(Record& record, std::optional<Hlc> directory) {
  set_number_field(record, kWentWithDirectoryTag,
                   directory.transform([](Hlc time) { return time.value; }));
}

}  // namespace syncline
