#include "protocol/text/diff.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "protocol/text/decode.h"
#include "protocol/text/text.h"

namespace syncline {
namespace {

constexpr std::size_t kBriefLines = 2'000, kBriefBytes = 1 << 20;
// How much of a long line is shown before its first difference, and after its last.
constexpr std::size_t kLineContextBytes = 100;
// Each escape takes several bytes in every copy of the reply, and nobody reads that many of them.
constexpr std::size_t kMostEscapedBytes = 8 << 20, kMostControlCharacters = 1 << 20;

// A version as it is compared, and what was taken out of it for that.
struct ComparedText {
  std::string text;
  std::string_view mark, endings;
};

std::string_view name_of_mark(std::string_view bytes) {
  if (bytes.starts_with("\xef\xbb\xbf")) return "the byte order mark of UTF-8";
  if (bytes.starts_with("\xff\xfe")) return "the byte order mark of UTF-16LE";
  return bytes.starts_with("\xfe\xff") ? "the byte order mark of UTF-16BE" : "no byte order mark";
}

constexpr std::string_view kMixedEndings = "both CRLF and LF";

ComparedText prepare_for_diff(std::string_view bytes) {
  ComparedText side{decode_text(bytes), name_of_mark(bytes), ""};
  std::string& text = side.text;
  std::size_t kept = 0;
  for (std::size_t at = 0; at < text.size(); ++at) {
    if (text[at] != '\r' || text[at + 1] != '\n') text[kept++] = text[at];
  }
  const std::size_t with_cr = text.size() - kept;
  text.resize(kept);
  const auto lines = static_cast<std::size_t>(std::ranges::count(text, '\n'));
  if (lines > 0) side.endings = with_cr == lines ? "CRLF" : "LF";
  if (with_cr > 0 && with_cr < lines) side.endings = kMixedEndings;
  return side;
}

std::vector<std::string> notes_on_form(const ComparedText& current, const ComparedText& loser) {
  std::vector<std::string> notes;
  if (current.mark != loser.mark)
    notes.push_back(fmt::format("the current version has {}, and the losing one has {}",
                                current.mark, loser.mark));
  if (!current.endings.empty() && !loser.endings.empty() &&
      (current.endings != loser.endings || loser.endings == kMixedEndings))
    notes.push_back(
        fmt::format("lines end with {} in the current version, and with {} in the losing one",
                    current.endings, loser.endings));
  return notes;
}

// Moves a position back to the start of its UTF-8 character.
std::size_t character_start(std::string_view text, std::size_t at) {
  constexpr int kLongestTail = 3;
  for (int n = 0; n < kLongestTail && at > 0 && at < text.size() && (text[at] & 0xc0) == 0x80; ++n)
    --at;
  return at;
}

// Leaves out the ends that `line` shares with `other`, apart from some context.
std::string around_difference(std::string_view line, std::string_view other) {
  const auto before =
      static_cast<std::size_t>(std::ranges::mismatch(line, other).in1 - line.begin());
  const std::size_t most_after = std::min(line.size(), other.size()) - before;
  std::size_t after = 0;
  while (after < most_after && line[line.size() - 1 - after] == other[other.size() - 1 - after])
    ++after;
  const std::size_t from = character_start(line, before - std::min(before, kLineContextBytes));
  const std::size_t to =
      character_start(line, line.size() - after + std::min(after, kLineContextBytes));
  return fmt::format("{}{}{}", from > 0 ? "…" : "", line.substr(from, to - from),
                     to < line.size() ? "…" : "");
}

// Removes the first line of the hunks if it begins with one of `signs`, and returns it, or "".
std::string_view take_hunk_line(std::string_view& hunks, std::string_view signs) {
  if (hunks.empty() || !signs.contains(hunks.front())) return {};
  const std::string_view line = hunks.substr(0, hunks.find('\n'));
  hunks.remove_prefix(line.size() + 1);
  return line;
}

// Shortens hunks to fit a web page.
class BriefHunks {
 public:
  explicit BriefHunks(std::string_view hunks) {
    while (!hunks.empty() && has_space()) {
      text += shortened(take_hunk_line(hunks, " @\\"), "");
      std::string_view removed = hunks;
      while (!take_hunk_line(hunks, "-\\").empty()) continue;
      removed.remove_suffix(hunks.size());
      add_change(removed, hunks);
    }
    is_whole = is_whole && hunks.empty();
  }

  std::string text;
  bool is_whole = true;  // no difference is left out

 private:
  bool has_space() const { return lines_ < kBriefLines && bytes_ < kBriefBytes; }

  // Takes the lines in pairs, so that a change which does not fit still shows both of its sides.
  void add_change(std::string_view removed, std::string_view& rest) {
    std::string added;
    while (has_space()) {
      const auto before = take_hunk_line(removed, "-\\"), after = take_hunk_line(rest, "+\\");
      if (before.empty() && after.empty()) break;
      text += shortened(before, after.starts_with('+') ? after.substr(1) : "");
      added += shortened(after, before.starts_with('-') ? before.substr(1) : "");
    }
    text += added;
    is_whole = is_whole && removed.empty();
  }

  std::string shortened(std::string_view line, std::string_view counterpart) {
    constexpr std::size_t kLongLine = 4 * kLineContextBytes, kMostOfALine = kBriefBytes / 16;
    if (line.empty()) return {};
    const bool is_change = line.starts_with('-') || line.starts_with('+');
    std::string part(line.substr(1));
    if (is_change && std::max(part.size(), counterpart.size()) > kLongLine)
      part = around_difference(part, counterpart);
    if (const std::size_t most = is_change ? kMostOfALine : kLongLine; part.size() > most) {
      part = part.substr(0, character_start(part, most)) + "…";
      is_whole = is_whole && !is_change;
    }
    ++lines_;
    bytes_ += part.size();
    return line.front() + part + '\n';
  }

  std::size_t lines_ = 0, bytes_ = 0;
};

bool has_many_control_characters(std::string_view text) {
  const auto is_control = [](unsigned char c) {
    return (c < ' ' && c != '\t' && c != '\n') || c == 0x7f;
  };
  return std::cmp_greater(std::ranges::count_if(text, is_control), kMostControlCharacters);
}

// Counts the escapes of visible_text() and of JSON in pieces, so that it needs little memory.
bool needs_many_escapes(std::string_view text) {
  constexpr std::size_t kPieceBytes = 64 << 10;
  const auto is_quoted = [](char c) { return c == '"' || c == '\\' || c == '\t'; };
  std::size_t added = 0;
  for (std::size_t at = 0; at < text.size() && added <= kMostEscapedBytes; at += kPieceBytes) {
    const std::string_view piece = text.substr(at, kPieceBytes);
    const std::string visible = visible_text(piece);
    added += visible.size() - piece.size() +
             static_cast<std::size_t>(std::ranges::count_if(visible, is_quoted));
  }
  return added > kMostEscapedBytes;
}

Difference too_many_escapes() {
  return {.compared = false,
          .note =
              "the versions differ, but their lines were not compared, because they have too many "
              "control characters or other bytes that need escaping"};
}

}  // namespace

Difference compare_versions(std::string_view current, std::string_view loser, bool brief) {
  if (current == loser) return {.same = true, .note = "the contents are identical"};
  const ComparedText a = prepare_for_diff(current);
  const ComparedText b = prepare_for_diff(loser);
  if (a.text.contains('\0') || b.text.contains('\0')) return {.note = "the contents differ"};
  if (has_many_control_characters(a.text) || has_many_control_characters(b.text))
    return too_many_escapes();
  Difference lines = unified_hunks(a.text, b.text);
  if (!lines.compared) return lines;
  std::vector<std::string> notes = notes_on_form(a, b);
  if (lines.same) notes.insert(notes.begin(), "the versions differ, but not in their text");
  if (brief) {
    BriefHunks abridged(lines.hunks);
    if (!abridged.is_whole)
      notes.emplace_back("not all differences are shown here; see: syncline conflicts diff");
    lines.hunks = std::move(abridged.text);
  }
  if (needs_many_escapes(lines.hunks)) return too_many_escapes();
  return {.text = true,
          .hunks = visible_text(lines.hunks),
          .note = fmt::format("{}", fmt::join(notes, "; "))};
}

}  // namespace syncline
