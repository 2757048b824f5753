#include "protocol/text/text.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <chrono>
#include <cstdlib>

#include "protocol/text/native_path.h"

namespace syncline {
namespace {

constexpr std::uint64_t kLastMs = 253'402'300'799'999;  // 9999-12-31T23:59:59.999Z

// Bytes of the well-formed UTF-8 sequence at the front of `text` (RFC 3629, section 4), 0 for none.
// `point` is its code point.
std::size_t sequence(std::string_view text, std::uint32_t& point) {
  const auto at = [&](std::size_t i) { return static_cast<unsigned char>(text[i]); };
  if (text.empty()) return 0;
  const std::uint32_t head = at(0);
  if (head < 0x80) {
    point = head;
    return 1;
  }
  const std::size_t size = head >= 0xf0 ? 4 : head >= 0xe0 ? 3 : 2;
  if (head < 0xc2 || head > 0xf4 || text.size() < size) return 0;
  point = head & (0xffu >> (size + 1));
  for (std::size_t i = 1; i < size; ++i) {
    if ((at(i) & 0xc0) != 0x80) return 0;
    point = point << 6 | (at(i) & 0x3fu);
  }
  constexpr std::uint32_t least[] = {0, 0, 0x80, 0x800, 0x10000};
  const bool surrogate = point >= 0xd800 && point <= 0xdfff;
  return point < least[size] || point > 0x10ffff || surrogate ? 0 : size;
}

}  // namespace

bool is_utf8(std::string_view text) {
  for (std::uint32_t point = 0; !text.empty();) {
    const std::size_t size = sequence(text, point);
    if (size == 0) return false;
    text.remove_prefix(size);
  }
  return true;
}

static std::string cleaned(std::string_view text, bool escape_controls) {
  std::string out;
  out.reserve(text.size());
  while (!text.empty()) {
    std::uint32_t point = 0;
    const std::size_t size = sequence(text, point);
    if (size == 0) {
      out += "\xef\xbf\xbd";
    } else if (escape_controls && (point < 0x20 || (point >= 0x7f && point < 0xa0))) {
      out += fmt::format("\\x{:02x}", point);
    } else {
      out += text.substr(0, size);
    }
    text.remove_prefix(std::max<std::size_t>(size, 1));
  }
  return out;
}

std::string as_utf8(std::string_view text) { return cleaned(text, false); }
std::string printable(std::string_view text) { return cleaned(text, true); }

// C1 controls, spaces other than U+0020, and what has no width or changes the text's direction.
static bool is_invisible_character(std::uint32_t c) {
  return (c >= 0x80 && c <= 0xa0) || c == 0xad || c == 0x61c || c == 0x1680 || c == 0x180e ||
         (c >= 0x2000 && c <= 0x200f) || (c >= 0x2028 && c <= 0x202f) ||
         (c >= 0x205f && c <= 0x206f) || c == 0x3000 || c == 0x3164 || c == 0xfeff ||
         (c >= 0xe0000 && c <= 0xe007f);
}

static bool looks_like_an_escape(std::string_view text) {
  return text.starts_with("\\u{") ||
         (text.starts_with("\\x") && text.size() >= 4 &&
          text.substr(2, 2).find_first_not_of("0123456789abcdef") == std::string_view::npos);
}

static bool is_stray_space(std::string_view path, std::size_t at) {
  return path[at] == ' ' && (at == 0 || at + 1 == path.size() || path[at - 1] == '/' ||
                             path[at - 1] == ' ' || path[at + 1] == '/');
}

static std::string made_visible(std::string_view text, bool is_path) {
  std::string out;
  out.reserve(text.size());
  for (std::size_t at = 0; at < text.size();) {
    std::uint32_t c = 0;
    const std::size_t size = sequence(text.substr(at), c);
    const bool is_control = (c < 0x20 && (is_path || (c != '\t' && c != '\n'))) || c == 0x7f;
    if (size == 0 || is_control || looks_like_an_escape(text.substr(at)) ||
        (is_path && is_stray_space(text, at))) {
      out += fmt::format("\\x{:02x}", static_cast<unsigned char>(text[at]));
    } else if (is_invisible_character(c) || (is_path && c >= 0x300 && c <= 0x36f)) {
      out += fmt::format("\\u{{{:04x}}}", c);
    } else {
      out += text.substr(at, size);
    }
    at += std::max<std::size_t>(size, 1);
  }
  return out;
}

std::string visible_text(std::string_view text) { return made_visible(text, false); }
std::string visible_path(std::string_view path) { return made_visible(path, true); }

static bool is_plain_in_shells(std::uint32_t c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '/' ||
         c == '.' || c == '_' || c == '-' || c == ':';
}

// Lists what is allowed, because every shell has its own surprises. PowerShell takes typographic
// apostrophes for quotes, and cmd.exe ignores single quotes, so & | < > ^ % ! " stay active in
// them.
// `$`, `;` and the backtick would wake up in a command that is passed on through ssh.
static bool is_harmless_in_quotes(std::uint32_t c) {
  if (c < 0x80)
    return is_plain_in_shells(c) ||
           std::string_view(" +,=@~#*?()[]\\").find(static_cast<char>(c)) != std::string_view::npos;
  // Letters: Latin, then the scripts from Greek on, then those of East Asia.
  return (c >= 0xc0 && c <= 0x24f) || (c >= 0x370 && c <= 0x1fff) || (c >= 0x3040 && c <= 0xd7ff);
}

static bool is_harmless_in_any_shell(std::string_view text) {
  // It must not pass for an option, also where cmd.exe splits it, nor escape the quote in fish.
  if (text.starts_with('-') || text.find(" --") != text.npos || text.ends_with('\\')) return false;
  for (std::uint32_t point = 0; !text.empty();) {
    const std::size_t size = sequence(text, point);
    if (size == 0 || !is_harmless_in_quotes(point)) return false;
    text.remove_prefix(size);
  }
  return true;
}

std::string shell_word(std::string_view text) {
  if (!is_harmless_in_any_shell(text)) return text.find('/') == text.npos ? "NAME" : "PATH";
  const auto is_plain = [](unsigned char c) { return is_plain_in_shells(c); };
  if (!text.empty() && std::ranges::all_of(text, is_plain)) return std::string(text);
  return fmt::format("'{}'", text);
}

std::string command_in(std::string_view directory, std::string_view command) {
  return fmt::format("(cd {0} && test \"$(pwd -P)\" = {0} && {1})", shell_word(directory), command);
}

std::string iso8601(WallTime time) {
  using namespace std::chrono;
  const sys_time<milliseconds> moment{milliseconds(std::min(time.ms, kLastMs))};
  const auto day = floor<days>(moment);
  const year_month_day date(day);
  const hh_mm_ss clock(moment - day);
  return fmt::format("{:04}-{:02}-{:02}T{:02}:{:02}:{:02}.{:03}Z", static_cast<int>(date.year()),
                     static_cast<unsigned>(date.month()), static_cast<unsigned>(date.day()),
                     clock.hours().count(), clock.minutes().count(), clock.seconds().count(),
                     clock.subseconds().count());
}

std::optional<WallTime> parse_iso8601(std::string_view text) {
  using namespace std::chrono;
  constexpr std::string_view form = "dddd-dd-ddTdd:dd:dd.dddZ";
  if (text.size() != form.size()) return std::nullopt;
  for (std::size_t i = 0; i < form.size(); ++i) {
    const bool digit = text[i] >= '0' && text[i] <= '9';
    if (form[i] == 'd' ? !digit : text[i] != form[i]) return std::nullopt;
  }
  const auto number = [&](std::size_t from, std::size_t size) {
    unsigned value = 0;
    std::from_chars(text.data() + from, text.data() + from + size, value);
    return value;
  };
  const year_month_day date{year(static_cast<int>(number(0, 4))), month(number(5, 2)),
                            day(number(8, 2))};
  if (!date.ok() || number(0, 4) < 1970 || number(11, 2) > 23 || number(14, 2) > 59 ||
      number(17, 2) > 59)
    return std::nullopt;
  const auto moment = sys_days(date) + hours(number(11, 2)) + minutes(number(14, 2)) +
                      seconds(number(17, 2)) + milliseconds(number(20, 3));
  return WallTime{static_cast<std::uint64_t>(moment.time_since_epoch().count())};
}

std::optional<std::string> default_home(bool root, const char* xdg_state_home,
                                        const char* user_home) {
  if (kOnWindows) {
    const char* data = std::getenv("ProgramData");
    return with_slashes(data ? data : "C:/ProgramData") + "/Syncline";
  }
  if (root) return "/var/lib/syncline";
  // The XDG base directory specification: a relative path is to be ignored.
  if (xdg_state_home && *xdg_state_home == '/') return fmt::format("{}/syncline", xdg_state_home);
  if (user_home && *user_home) return fmt::format("{}/.local/state/syncline", user_home);
  return std::nullopt;
}

}  // namespace syncline
