#include "protocol/text/decode.h"

#include <locale>
#include <optional>

namespace syncline {
namespace {

std::optional<std::string> utf8_of_utf16(std::string_view bytes, bool is_big_endian) {
  if (bytes.size() % 2 != 0) return std::nullopt;
  std::u16string units(bytes.size() / 2, u'\0');
  for (std::size_t i = 0; i < units.size(); ++i) {
    const auto first = static_cast<unsigned char>(bytes[2 * i]);
    const auto second = static_cast<unsigned char>(bytes[2 * i + 1]);
    units[i] = static_cast<char16_t>(is_big_endian ? first << 8 | second : second << 8 | first);
  }
  using Converter = std::codecvt<char16_t, char8_t, std::mbstate_t>;
  std::u8string text(3 * units.size(), u8'\0');  // the most that one unit can need
  std::mbstate_t state{};
  const char16_t* read_to = nullptr;
  char8_t* written_to = nullptr;
  std::use_facet<Converter>(std::locale::classic())
      .out(state, units.data(), units.data() + units.size(), read_to, text.data(),
           text.data() + text.size(), written_to);
  if (read_to != units.data() + units.size()) return std::nullopt;
  return std::string(text.data(), written_to);
}

}  // namespace

std::string decode_text(std::string_view bytes) {
  if (bytes.starts_with("\xef\xbb\xbf")) return std::string(bytes.substr(3));
  const bool is_big_endian = bytes.starts_with("\xfe\xff");
  if (is_big_endian || bytes.starts_with("\xff\xfe"))
    return utf8_of_utf16(bytes.substr(2), is_big_endian).value_or(std::string(bytes));
  return std::string(bytes);
}

}  // namespace syncline
