#include "protocol/text/diff.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <span>
#include <vector>

#include "protocol/text/decode.h"
#include "protocol/text/text.h"

namespace syncline {
namespace {

constexpr std::size_t kBriefLines = 2'000, kBriefBytes = 1 << 20;
// How much of a long line is shown before its first difference, and after its last.
constexpr std::size_t kLineContextBytes = 100;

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

std::vector<std::string_view> lines_of_hunks(std::string_view hunks, std::size_t most) {
  std::vector<std::string_view> lines;
  while (!hunks.empty() && lines.size() < most) {
    lines.push_back(hunks.substr(0, hunks.find('\n')));
    hunks.remove_prefix(lines.back().size() + 1);
  }
  return lines;
}

// Returns for each line of a diff the one that it replaces or is replaced by, or "".
std::vector<std::string_view> counterparts_of(std::span<const std::string_view> lines) {
  std::vector<std::string_view> counterparts(lines.size());
  std::size_t unpaired = 0;  // the first removed line of this change that has no counterpart yet
  for (std::size_t at = 0; at < lines.size(); ++at) {
    if (lines[at].starts_with(' ') || lines[at].starts_with('@')) unpaired = at + 1;
    if (!lines[at].starts_with('+') || !lines[unpaired].starts_with('-')) continue;
    counterparts[at] = lines[unpaired].substr(1);
    counterparts[unpaired++] = lines[at].substr(1);
  }
  return counterparts;
}

// Shortens the hunks in place. Returns false if their end is left out.
bool abridge_hunks(std::string& hunks) {
  constexpr std::size_t kLongLine = 4 * kLineContextBytes, kMostOfALine = kBriefBytes / 16;
  const auto lines = lines_of_hunks(hunks, kBriefLines + 1);
  const auto counterparts = counterparts_of(lines);
  std::string brief;
  bool is_whole = true;
  std::size_t at = 0;
  for (; at < std::min(lines.size(), kBriefLines) && brief.size() < kBriefBytes; ++at) {
    const bool is_context = lines[at].starts_with(' ');
    std::string text(lines[at].substr(1));
    if (!is_context && std::max(text.size(), counterparts[at].size()) > kLongLine)
      text = around_difference(text, counterparts[at]);
    if (const std::size_t most = is_context ? kLongLine : kMostOfALine; text.size() > most) {
      text = text.substr(0, character_start(text, most)) + "…";
      is_whole = is_whole && is_context;
    }
    brief += lines[at].front() + text + '\n';
  }
  is_whole = is_whole && at == lines.size();
  hunks = std::move(brief);
  return is_whole;
}

}  // namespace

Difference compare_versions(std::string_view current, std::string_view loser, bool brief) {
  if (current == loser) return {.same = true, .note = "the contents are identical"};
  const ComparedText a = prepare_for_diff(current);
  const ComparedText b = prepare_for_diff(loser);
  if (a.text.contains('\0') || b.text.contains('\0')) return {.note = "the contents differ"};
  Difference lines = unified_hunks(a.text, b.text);
  if (!lines.compared) return lines;
  std::vector<std::string> notes = notes_on_form(a, b);
  if (lines.same) notes.insert(notes.begin(), "the versions differ, but not in their text");
  if (brief && !abridge_hunks(lines.hunks))
    notes.emplace_back("not all differences are shown here; see: syncline conflicts diff");
  return {.text = true,
          .hunks = visible_text(lines.hunks),
          .note = fmt::format("{}", fmt::join(notes, "; "))};
}

}  // namespace syncline
