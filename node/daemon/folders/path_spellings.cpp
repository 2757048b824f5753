#include "node/daemon/folders/path_spellings.h"

#include <algorithm>
#include <string_view>

#include "node/server/http_message.h"

namespace syncline {
namespace {

// A combining accent, and pairs of a letter without and with that accent.
struct AccentedLetters {
  std::string_view accent, pairs;
};
// NOLINTNEXTLINE(*-avoid-c-arrays): the compiler counts the rows
constexpr AccentedLetters kAccentedLetters[] = {
    {"\u031b", "OƠoơUƯuư"},
    {"\u0323", "AẠaạEẸeẹIỊiịOỌoọƠỢơợUỤuụƯỰưựYỴyỵ"},
    {"\u0300", "AÀEÈIÌOÒUÙaàeèiìoòuùЕЀИЍеѐиѝÂẦâầĂẰăằÊỀ"},
    {"\u0300", "êềÔỒôồƠỜơờƯỪưừYỲyỳ"},
    {"\u0301", "AÁEÉIÍOÓUÚYÝaáeéiíoóuúyýCĆcćLĹlĺNŃnńRŔ"},
    {"\u0301", "rŕSŚsśZŹzźΑΆΕΈΗΉΙΊΟΌΥΎΩΏϊΐαάεέηήιίϋΰοό"},
    {"\u0301", "υύωώГЃКЌгѓкќÂẤâấĂẮăắÊẾêếÔỐôốƠỚơớƯỨưứ"},
    {"\u0302", "AÂEÊIÎOÔUÛaâeêiîoôuûCĈcĉGĜgĝHĤhĥJĴjĵSŜ"},
    {"\u0302", "sŝWŴwŵYŶyŷẠẬạậẸỆẹệỌỘọộ"},
    {"\u0303", "AÃNÑOÕaãnñoõIĨiĩUŨuũÂẪâẫĂẴăẵEẼeẽÊỄêễÔỖ"},
    {"\u0303", "ôỗƠỠơỡƯỮưữYỸyỹ"},
    {"\u0304", "AĀaāEĒeēIĪiīOŌoōUŪuū"},
    {"\u0306", "AĂaăEĔeĕGĞgğIĬiĭOŎoŏUŬuŭУЎИЙийуўẠẶạặ"},
    {"\u0307", "CĊcċEĖeėGĠgġIİZŻzż"},
    {"\u0308", "AÄEËIÏOÖUÜaäeëiïoöuüyÿYŸΙΪΥΫιϊυϋЕЁІЇеё"},
    {"\u0308", "ії"},
    {"\u0309", "AẢaảÂẨâẩĂẲăẳEẺeẻÊỂêểIỈiỉOỎoỏÔỔôổƠỞơởUỦ"},
    {"\u0309", "uủƯỬưửYỶyỷ"},
    {"\u030a", "AÅaåUŮuů"},
    {"\u030b", "OŐoőUŰuű"},
    {"\u030c", "CČcčDĎdďEĚeěLĽlľNŇnňRŘrřSŠsšTŤtťZŽzž"},
    {"\u0326", "SȘsșTȚtț"},
    {"\u0327", "CÇcçGĢgģKĶkķLĻlļNŅnņRŖrŗSŞsşTŢtţ"},
    {"\u0328", "AĄaąEĘeęIĮiįUŲuų"},
    {"\u3099", "かがきぎくぐけげこごさざしじすずせぜそぞただちぢつづてでとど"},
    {"\u3099", "はばひびふぶへべほぼうゔゝゞカガキギクグケゲコゴサザシジスズ"},
    {"\u3099", "セゼソゾタダチヂツヅテデトドハバヒビフブヘベホボウヴ"},
    {"\u309a", "はぱひぴふぷへぺほぽハパヒピフプヘペホポ"},
};

std::string with_all_replaced(std::string text, std::string_view from, std::string_view to) {
  for (auto at = text.find(from); at != std::string::npos; at = text.find(from, at + to.size()))
    text.replace(at, from.size(), to);
  return text;
}

std::string_view take_utf8_letter(std::string_view& text) {
  std::size_t size = 1;
  while (size < text.size() && (static_cast<unsigned char>(text[size]) & 0xC0U) == 0x80U) ++size;
  const std::string_view letter = text.substr(0, size);
  text.remove_prefix(size);
  return letter;
}

std::string in_unicode_form(std::string name, bool composes) {
  for (int accents = 0; accents < 2; ++accents) {  // a Vietnamese letter can have two
    for (auto [accent, pairs] : kAccentedLetters) {
      while (!pairs.empty()) {
        const std::string apart = std::string(take_utf8_letter(pairs)).append(accent);
        const std::string_view joined = take_utf8_letter(pairs);
        name = composes ? with_all_replaced(std::move(name), apart, joined)
                        : with_all_replaced(std::move(name), joined, apart);
      }
    }
  }
  return name;
}

// Removes the spaces and quotes around each name.
std::string with_trimmed_names(const std::string& text) {
  constexpr const char* kStray = " \t\r\n\"'";
  std::string trimmed;
  for (std::size_t first = 0; first <= text.size();) {
    const std::size_t end = std::min(text.find('/', first), text.size());
    std::string name = text.substr(first, end - first);
    name.erase(name.find_last_not_of(kStray) + 1);
    name.erase(0, name.find_first_not_of(kStray));
    trimmed += (first == 0 ? "" : "/") + name;
    first = end + 1;
  }
  return trimmed;
}

// Adds what `read` makes of each text so far.
template <class Read>
void add_readings(std::vector<std::string>& texts, Read read) {
  for (std::size_t n = 0, known = texts.size(); n < known; ++n) {
    std::string text = read(texts[n]);
    if (std::ranges::count(texts, text) == 0) texts.push_back(std::move(text));
  }
}

}  // namespace

std::vector<std::string> readings_of_pasted(const std::string& text) {
  using Text = const std::string&;
  const auto decoded = [](Text each) { return http::percent_decode(each).value_or(each); };
  std::vector<std::string> texts{text};
  add_readings(texts, [](Text each) {
    return each.substr(0, std::min(each.find_first_of("?#"), each.find(" HTTP/")));
  });
  add_readings(texts, [](Text each) { return with_all_replaced(each, "+", " "); });
  // Web servers log a byte outside ASCII as \xNN.
  add_readings(texts, [&](Text each) { return decoded(with_all_replaced(each, "\\x", "%")); });
  add_readings(texts, decoded);
  add_readings(texts, [](Text each) { return with_all_replaced(each, "\\", "/"); });
  add_readings(texts, with_trimmed_names);
  return texts;
}

std::vector<std::string> unicode_forms_of(const std::string& name) {
  std::vector<std::string> forms{name};
  if (std::ranges::all_of(name, [](unsigned char c) { return c < 0x80; })) return forms;
  for (const bool composes : {true, false})
    add_readings(forms, [&](const std::string& each) { return in_unicode_form(each, composes); });
  return forms;
}

}  // namespace syncline
