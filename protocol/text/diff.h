#pragma once
#include <string>
#include <string_view>

// Compares two versions of a file for a person. The functions may take a second or two, and about
// 200 bytes for each line, so they must not run on the event loop. Any thread.
namespace syncline {

// How the losing version of a conflict differs from the current one.
struct Difference {
  bool same = false;     // the bytes are equal
  bool text = false;     // both versions are text
  bool compared = true;  // false: they are beyond a limit, which `note` names
  // A unified diff from the current version to the loser, without the two lines of its head. It is
  // escaped with visible_text().
  std::string hunks{};
  std::string note{};  // what the hunks do not show, as one line; or ""
  bool operator==(const Difference&) const = default;
};

// Only a byte order mark selects an encoding, and CRLF counts as LF. With `brief`, the hunks are
// shortened to fit a web page: long lines lose their equal parts, and a long diff loses its end.
Difference compare_versions(std::string_view current, std::string_view loser, bool brief);

// The search behind compare_versions(). The hunks have three lines of context, and are not escaped.
// It does not compare if a text has more than a million lines, or would take over about a second.
Difference unified_hunks(std::string_view old_text, std::string_view new_text);

}  // namespace syncline
