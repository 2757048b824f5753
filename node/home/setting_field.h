#pragma once
#include <array>
#include <span>
#include <variant>

#include "node/home/config.h"

// The types that a setting can have, and what each type accepts. Private to node/home/.
namespace syncline {

// A value of config.toml. std::monostate stands for the types that no setting has, such as a date.
struct SettingValue {
  using List = std::vector<SettingValue>;
  std::variant<std::monostate, bool, std::int64_t, std::string, List> content;

  // Returns nullptr if the value has another type.
  template <class T>
  const T* as() const {
    return std::get_if<T>(&content);
  }
};

// Describes a bad value. nullopt means that the value was stored.
using Problem = std::optional<std::string>;

// Reads and writes one member of a configuration, which must outlive the field. After a problem,
// the member may hold a part of the bad value.
struct SettingField {
  std::function<SettingValue()> get;
  std::function<Problem(const SettingValue&)> set;
};

// Convert to and from a value as people type it: without the quotes and brackets of TOML. A text
// counts as a string, a number, a flag, or a list with commas: the first that the field accepts.
std::string typed_text(const SettingValue& value);
Problem set_typed_text(const SettingField& field, const std::string& text);

// Returns `name` if it fits a server's name. Otherwise returns its beginning and a hash of the
// whole, so that names which differ only at their ends stay apart.
std::string shortened_node_name(const std::string& name);

SettingField flag_field(bool& member);
SettingField number_field(std::uint64_t& member, std::int64_t least, std::int64_t most);
// These two also accept a text with a unit, such as "2 weeks".
SettingField seconds_field(std::uint64_t& member, std::int64_t least, std::int64_t most);
SettingField days_field(std::uint64_t& member, std::int64_t least, std::int64_t most);

SettingField text_field(std::string& member);  // takes a value of any other type for ""
SettingField node_name_field(std::string& member);
SettingField path_field(std::string& member);  // an absolute path
enum class PortZero : std::uint8_t { refused, allowed };
SettingField address_field(std::string& member, PortZero port_zero);  // HOST:PORT
SettingField rate_field(std::string& member);
SettingField health_port_field(HealthPortSetting& member);
SettingField health_page_field(std::string& member);  // http://HOST[:PORT][/PATH], or ""
// Returns a field that also accepts "", which leaves the member as it is.
SettingField or_empty(SettingField field);

SettingField reachable_addresses_field(std::vector<std::string>& member);
SettingField hosts_field(
    std::vector<std::string>& member);  // adds the default port if none is there
SettingField rate_periods_field(std::vector<std::string>& member);
SettingField command_field(std::vector<std::string>& member);  // an absolute path and arguments
SettingField event_types_field(std::vector<std::string>& member);

// Stores the position of `value` among `words` in `index`.
Problem find_word(const SettingValue& value, std::span<const std::string_view> words,
                  std::size_t& index);

// `words` names the values of the enum in their order, and must outlive the field.
template <class Enum>
SettingField word_field(Enum& member, std::span<const std::string_view> words) {
  return {[&member, words] {
            return SettingValue{std::string(words[static_cast<std::size_t>(member)])};
          },
          [&member, words](const SettingValue& value) {
            std::size_t index = 0;
            Problem problem = find_word(value, words, index);
            if (!problem) member = static_cast<Enum>(index);
            return problem;
          }};
}

}  // namespace syncline
