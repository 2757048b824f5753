#pragma once
#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace syncline {

// A wall-clock time for people: milliseconds since the Unix epoch. 0 = unknown.
struct WallTime {
  std::uint64_t ms = 0;
  auto operator<=>(const WallTime&) const = default;
};

// Convert to and from the exact form "2026-05-04T12:34:56.789Z" (UTC). Times after the year 9999
// are clamped. Any other form parses to nullopt.
std::string iso8601(WallTime time);
std::optional<WallTime> parse_iso8601(std::string_view text);

// True for valid UTF-8 (RFC 3629), without overlong forms and surrogates.
bool is_utf8(std::string_view text);
// Replaces bytes that are not UTF-8 with U+FFFD.
std::string as_utf8(std::string_view text);
// Like as_utf8(), but also writes control characters as \xNN. Use it for terminals and logs:
// strangers choose file names, and can put escape sequences into them.
std::string printable(std::string_view text);
// Like printable(), for lines that a person compares, so texts that differ also look different.
// Bytes that are not UTF-8 become \xNN, and invisible characters \u{NNNN}. Tabs and newlines stay.
std::string visible_text(std::string_view text);
// The same for a path. Also escapes tabs, newlines, combining accents, and all spaces but a single
// one inside a name.
std::string visible_path(std::string_view path);

// Returns the text as one word of an advised command, quoted if necessary. Nobody knows into which
// shell that is pasted, so a text that is not harmless in all of them becomes PATH or NAME.
std::string shell_word(std::string_view text);

// Returns an advised command for sh that runs `command` in `directory`, whose path must have no
// symlinks. It runs nothing if the site has put a symlink into that path before it is pasted.
std::string command_in(std::string_view directory, std::string_view command);

// Returns /var/lib/syncline for root, else $XDG_STATE_HOME/syncline, else
// $HOME/.local/state/syncline, else nullopt. Pass null or "" for an unset variable.
// On Windows it is %ProgramData%/Syncline for everybody.
std::optional<std::string> default_home(bool root, const char* xdg_state_home,
                                        const char* user_home);

}  // namespace syncline
