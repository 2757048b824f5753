#include "node/home/setting_field.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sodium.h>

#include <algorithm>
#include <charconv>

#include "protocol/address.h"
#include "protocol/limits.h"
#include "protocol/member.h"
#include "protocol/text/duration.h"
#include "protocol/text/native_path.h"

namespace syncline {
namespace {

// Checks a value, and stores it in its normal form.
using ParseText = Problem (*)(const SettingValue& value, std::string& into);

std::string text_or_empty(const SettingValue& value) {
  const auto* text = value.as<std::string>();
  return text ? *text : "";
}

SettingField checked_text_field(std::string& member, ParseText parse) {
  return {[&member] { return SettingValue{member}; },
          [&member, parse](const SettingValue& value) { return parse(value, member); }};
}

SettingValue list_value(const std::vector<std::string>& texts) {
  SettingValue::List list;
  for (const std::string& text : texts) list.push_back({text});
  return {std::move(list)};
}

// `items` says in a message what the list should hold.
SettingField list_field(std::vector<std::string>& member, std::size_t most, const char* items,
                        ParseText parse_item) {
  return {[&member] { return list_value(member); },
          [&member, most, items, parse_item](const SettingValue& value) -> Problem {
            const auto* list = value.as<SettingValue::List>();
            if (!list || list->size() > most)
              return fmt::format("must be a list of at most {} {}", most, items);
            member.clear();
            for (const SettingValue& item : *list)
              if (Problem problem = parse_item(item, member.emplace_back())) return problem;
            return std::nullopt;
          }};
}

Problem take_strings(const SettingValue& value, std::vector<std::string>& into) {
  const auto* list = value.as<SettingValue::List>();
  const auto is_text = [](const SettingValue& item) { return item.as<std::string>() != nullptr; };
  if (!list || !std::ranges::all_of(*list, is_text))
    return "must be a list of strings, [\"like\", \"this\"]";
  into.clear();
  for (const SettingValue& item : *list) into.push_back(text_or_empty(item));
  return std::nullopt;
}

template <PortZero kPortZero>
Problem take_address(const SettingValue& value, std::string& into) {
  const auto* text = value.as<std::string>();
  if (!text) return "must be a string, \"HOST:PORT\"";
  const auto parsed = parse_address(*text);
  if (!parsed) return parsed.error().message;
  if (parsed->port == 0 && kPortZero == PortZero::refused)
    return "the port must not be 0, because the other servers must be able to find it";
  into = *text;
  return std::nullopt;
}

Problem take_reachable_address(const SettingValue& value, std::string& into) {
  if (Problem problem = take_address<PortZero::refused>(value, into)) return problem;
  if (parse_address(into)->is_wildcard()) return "must name an address that others can reach";
  return std::nullopt;
}

Problem take_host(const SettingValue& value, std::string& into) {
  std::string text = text_or_empty(value);
  if (text.ends_with(']') || text.find(':') == std::string::npos)
    text += fmt::format(":{}", Config::kDefaultPort);
  return take_address<PortZero::refused>({text}, into);
}

Problem take_any_text(const SettingValue& value, std::string& into) {
  into = text_or_empty(value);
  return std::nullopt;
}

Problem take_node_name(const SettingValue& value, std::string& into) {
  const auto* text = value.as<std::string>();
  if (!text || !valid_node_name(*text))
    return fmt::format(
        "must be 1 to {} letters, digits, '.', '-' or '_', the first a letter or digit",
        limits::node_name_bytes);
  into = *text;
  return std::nullopt;
}

Problem take_absolute_path(const SettingValue& value, std::string& into) {
  const auto* text = value.as<std::string>();
  if (!text || !is_absolute_path(*text)) return "must be an absolute path";
  if (text->size() > limits::path_bytes || text->find('\0') != std::string::npos)
    return "is not a usable path";
  into = with_slashes(*text);
  return std::nullopt;
}

Problem take_rate(const SettingValue& value, std::string& into) {
  const std::string text = text_or_empty(value);
  if (const auto parsed = parse_rate(text); !parsed) return parsed.error().message;
  into = text;
  return std::nullopt;
}

Problem take_rate_period(const SettingValue& value, std::string& into) {
  const std::string text = text_or_empty(value);
  if (const auto parsed = parse_rate_period(text); !parsed) return parsed.error().message;
  into = text;
  return std::nullopt;
}

// Returns a field that also accepts a text with a unit of its own, such as "30d".
SettingField with_units(const SettingField& number, std::uint64_t unit_ms, const char* unit) {
  return {number.get, [set = number.set, unit_ms, unit](const SettingValue& value) -> Problem {
            const std::string text = text_or_empty(value);
            const bool has_unit = text.find_first_not_of("0123456789.") != std::string::npos;
            const auto ms = has_unit ? parse_duration_ms(text) : std::nullopt;
            if (!ms) return set(value);
            if (*ms % unit_ms != 0) return fmt::format("must be whole {}", unit);
            return set({static_cast<std::int64_t>(*ms / unit_ms)});
          }};
}

}  // namespace

std::string typed_text(const SettingValue& value) {
  if (const auto* flag = value.as<bool>()) return *flag ? "true" : "false";
  if (const auto* number = value.as<std::int64_t>()) return std::to_string(*number);
  const auto* list = value.as<SettingValue::List>();
  if (!list) return text_or_empty(value);
  std::string items;
  for (const SettingValue& item : *list) items += (items.empty() ? "" : ", ") + typed_text(item);
  return items;
}

Problem set_typed_text(const SettingField& field, const std::string& text) {
  Problem problem = field.set({text});
  if (!problem) return problem;
  std::int64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error == std::errc{} && end == text.data() + text.size() && !field.set({number}))
    return std::nullopt;
  const bool yes = text == "true" || text == "1";
  if ((yes || text == "false" || text == "0") && !field.set({yes})) return std::nullopt;
  if (!field.get().as<SettingValue::List>()) return problem;
  std::vector<std::string> items;
  for (std::size_t at = 0; (at = text.find_first_not_of(", ", at)) != std::string::npos;) {
    const std::string item = text.substr(at, text.find(',', at) - at);
    items.push_back(item.substr(0, item.find_last_not_of(' ') + 1));
    at += item.size();
  }
  return field.set(list_value(items));
}

SettingField flag_field(bool& member) {
  return {[&member] { return SettingValue{member}; },
          [&member](const SettingValue& value) -> Problem {
            const auto* flag = value.as<bool>();
            if (!flag) return "must be true or false";
            member = *flag;
            return std::nullopt;
          }};
}

SettingField number_field(std::uint64_t& member, std::int64_t least, std::int64_t most) {
  return {[&member] { return SettingValue{static_cast<std::int64_t>(member)}; },
          [&member, least, most](const SettingValue& value) -> Problem {
            const auto* number = value.as<std::int64_t>();
            if (!number || *number < least || *number > most)
              return fmt::format("must be a number from {} to {}", least, most);
            member = static_cast<std::uint64_t>(*number);
            return std::nullopt;
          }};
}

SettingField seconds_field(std::uint64_t& member, std::int64_t least, std::int64_t most) {
  return with_units(number_field(member, least, most), kMsPerSecond, "seconds");
}

SettingField days_field(std::uint64_t& member, std::int64_t least, std::int64_t most) {
  return with_units(number_field(member, least, most), kMsPerDay, "days");
}

SettingField text_field(std::string& member) { return checked_text_field(member, take_any_text); }

std::string shortened_node_name(const std::string& name) {
  if (name.size() <= limits::node_name_bytes) return name;
  unsigned char hash[crypto_hash_sha256_BYTES];
  crypto_hash_sha256(hash, reinterpret_cast<const unsigned char*>(name.data()), name.size());
  const std::string end = fmt::format("-{:02x}", fmt::join(hash, hash + 4, ""));
  return name.substr(0, limits::node_name_bytes - end.size()) + end;
}

SettingField node_name_field(std::string& member) {
  return checked_text_field(member, take_node_name);
}

SettingField path_field(std::string& member) {
  return checked_text_field(member, take_absolute_path);
}

SettingField address_field(std::string& member, PortZero port_zero) {
  if (port_zero == PortZero::allowed)
    return checked_text_field(member, take_address<PortZero::allowed>);
  return checked_text_field(member, take_address<PortZero::refused>);
}

SettingField rate_field(std::string& member) { return checked_text_field(member, take_rate); }

SettingField or_empty(SettingField field) {
  field.set = [set = field.set](const SettingValue& value) {
    const auto* text = value.as<std::string>();
    return text && text->empty() ? Problem{} : set(value);
  };
  return field;
}

SettingField reachable_addresses_field(std::vector<std::string>& member) {
  return list_field(member, limits::addresses, "\"HOST:PORT\"", take_reachable_address);
}

SettingField hosts_field(std::vector<std::string>& member) {
  return list_field(member, limits::addresses, "\"HOST\" or \"HOST:PORT\"", take_host);
}

SettingField rate_periods_field(std::vector<std::string>& member) {
  return list_field(member, limits::rate_periods, "periods", take_rate_period);
}

SettingField command_field(std::vector<std::string>& member) {
  return {[&member] { return list_value(member); },
          [&member](const SettingValue& value) -> Problem {
            if (Problem problem = take_strings(value, member); problem || member.empty())
              return problem;
            return take_absolute_path({member.front()}, member.front());
          }};
}

SettingField event_types_field(std::vector<std::string>& member) {
  static constexpr auto kTypes =
      std::to_array<std::string_view>({"arrived", "written", "deleted", "conflict", "unhealthy",
                                       "healthy", "mass_change", "joined", "started", "lost"});
  return {[&member] { return list_value(member); },
          [&member](const SettingValue& value) {
            Problem problem = take_strings(value, member);
            for (std::size_t i = 0, type = 0; !problem && i < member.size(); ++i)
              problem = find_word({member[i]}, kTypes, type);
            return problem;
          }};
}

Problem find_word(const SettingValue& value, std::span<const std::string_view> words,
                  std::size_t& index) {
  const std::string text = text_or_empty(value);
  const auto found = std::ranges::find(words, std::string_view(text));
  if (found == words.end()) return fmt::format("must be one of \"{}\"", fmt::join(words, "\", \""));
  index = static_cast<std::size_t>(found - words.begin());
  return std::nullopt;
}

}  // namespace syncline
