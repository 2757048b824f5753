#include "protocol/access_rule.h"

#include <vector>

#include "protocol/extension_field.h"

namespace syncline {

constexpr std::uint64_t kWentWithDirectoryTag = 5, kWrittenUnderTag = 6;  // in Record::extensions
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

// The root is never deleted, so it has no bit. All very deep directories share the last one.
static std::uint64_t bit_of_rule(std::string_view rule) {
  const auto depth = std::min<std::ptrdiff_t>(std::ranges::count(rule, '/'), 64);
  return depth == 0 ? 0 : std::uint64_t{1} << (depth - 1);
}

bool was_written_under(const Record& file, std::string_view rule) {
  return (number_field(file, kWrittenUnderTag).value_or(0) & bit_of_rule(rule)) != 0;
}

void set_written_under(Record& file, std::span<const std::string> rules) {
  std::uint64_t bits = 0;
  for (const std::string& rule : rules) bits |= bit_of_rule(rule);
  set_number_field(file, kWrittenUnderTag, bits ? std::optional(bits) : std::nullopt);
}

}  // namespace syncline
