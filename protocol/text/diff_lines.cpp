#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <dtl/dtl.hpp>
#include <map>
#include <optional>
#include <vector>

#include "protocol/text/diff.h"

namespace syncline {
namespace {

using DiffLines = std::vector<std::string_view>;  // with their newlines

// Each line costs about 200 bytes of memory, however short it is.
constexpr std::size_t kMaxDiffLines = 1'000'000;
// The search compares lines about as often as the square of the number of differences, up to a few
// thousand of them, and from there in proportion. This many comparisons take about a second.
constexpr std::uint64_t kMaxLineComparisons = 100'000'000;
constexpr std::size_t kContextLines = 3;

DiffLines split_for_diff(std::string_view text) {
  DiffLines lines;
  while (!text.empty()) {
    const std::size_t end = std::min(text.find('\n'), text.size() - 1) + 1;
    lines.push_back(text.substr(0, end));
    text.remove_prefix(end);
  }
  return lines;
}

enum class EditOp : std::uint8_t { keep, remove, add };

// The edits that turn `a` into `b`, in order.
using EditScript = std::vector<EditOp>;

// The lines of a text that the other text has too, as numbers, and their positions. All other lines
// are changed in any case, so a rewritten part costs the search nothing.
struct SharedLines {
  std::vector<std::size_t> numbers, positions;
};
std::array<SharedLines, 2> shared_lines(const DiffLines& a, const DiffLines& b) {
  // Not a hash table, because the site chooses the lines, and could make them collide.
  std::map<std::string_view, std::size_t> first_in_a;
  std::vector<std::size_t> numbers_of_a;
  for (const std::string_view line : a)
    numbers_of_a.push_back(first_in_a.try_emplace(line, numbers_of_a.size()).first->second);
  std::array<SharedLines, 2> shared;
  std::vector<bool> is_in_b(a.size());
  for (std::size_t i = 0; i < b.size(); ++i) {
    const auto found = first_in_a.find(b[i]);
    if (found == first_in_a.end()) continue;
    is_in_b[found->second] = true;
    shared[1].numbers.push_back(found->second);
    shared[1].positions.push_back(i);
  }
  for (std::size_t i = 0; i < a.size(); ++i) {
    if (!is_in_b[numbers_of_a[i]]) continue;
    shared[0].numbers.push_back(numbers_of_a[i]);
    shared[0].positions.push_back(i);
  }
  return shared;
}

// dtl cannot be interrupted. So past the limit all lines count as equal, which ends its search.
struct LimitedComparison {
  std::uint64_t* count = nullptr;
  bool impl(std::size_t a, std::size_t b) const { return ++*count > kMaxLineComparisons || a == b; }
};

// dtl finds the lines that stay. Its own printer is not used: that numbers empty sides wrongly, and
// cannot mark a missing last newline. Returns nullopt if there are too many differences.
std::optional<EditScript> compare_lines(const DiffLines& a, const DiffLines& b) {
  const auto [of_a, of_b] = shared_lines(a, b);
  std::uint64_t comparisons = 0;
  dtl::Diff<std::size_t, std::vector<std::size_t>, LimitedComparison> diff(
      of_a.numbers, of_b.numbers, LimitedComparison{&comparisons});
  diff.compose();
  if (comparisons > kMaxLineComparisons) return std::nullopt;
  EditScript script;
  std::size_t x = 0, y = 0;
  const auto change_up_to = [&](std::size_t next_x, std::size_t next_y) {
    script.insert(script.end(), next_x - x, EditOp::remove);
    script.insert(script.end(), next_y - y, EditOp::add);
    x = next_x + 1;
    y = next_y + 1;
  };
  std::size_t i = 0, j = 0;
  for (const auto& [line, edit] : diff.getSes().getSequence()) {
    if (edit.type == dtl::SES_COMMON) {
      change_up_to(of_a.positions[i], of_b.positions[j]);
      script.push_back(EditOp::keep);
    }
    if (edit.type != dtl::SES_ADD) ++i;
    if (edit.type != dtl::SES_DELETE) ++j;
  }
  change_up_to(a.size(), b.size());
  return script;
}

// Both ends are mostly equal, and are kept out of the search.
std::optional<EditScript> edits_between(const DiffLines& a, const DiffLines& b) {
  const auto ends = std::ranges::mismatch(a, b);
  const auto prefix = static_cast<std::size_t>(ends.in1 - a.begin());
  std::size_t suffix = 0;
  while (suffix < std::min(a.size(), b.size()) - prefix &&
         a[a.size() - 1 - suffix] == b[b.size() - 1 - suffix])
    ++suffix;
  const auto middle = [&](const DiffLines& lines) {
    return DiffLines(lines.begin() + static_cast<std::ptrdiff_t>(prefix),
                     lines.end() - static_cast<std::ptrdiff_t>(suffix));
  };
  auto script = compare_lines(middle(a), middle(b));
  if (!script) return script;
  script->insert(script->begin(), prefix, EditOp::keep);
  script->insert(script->end(), suffix, EditOp::keep);
  return script;
}

bool has_too_many_lines(std::string_view text) {
  return static_cast<std::size_t>(std::ranges::count(text, '\n')) > kMaxDiffLines;
}

Difference not_compared(const std::string& why) {
  return {.text = true,
          .compared = false,
          .note = "the versions differ, but their lines were not compared, because " + why};
}

void put_diff_line(std::string& out, char sign, std::string_view line) {
  out += sign;
  out += line;
  if (!line.ends_with('\n')) out += "\n\\ No newline at end of file\n";
}

// "@@ -FROM,COUNT +FROM,COUNT @@": an empty side is named by the line before it.
std::string hunk_head(std::size_t a, std::size_t a_count, std::size_t b, std::size_t b_count) {
  return fmt::format("@@ -{},{} +{},{} @@\n", a_count ? a + 1 : a, a_count, b_count ? b + 1 : b,
                     b_count);
}

// [from, to) of the script: changes with their context, joined where the contexts touch.
struct Hunk {
  std::size_t from, to;
};
std::vector<Hunk> hunks_of_script(const EditScript& script) {
  std::vector<Hunk> out;
  for (std::size_t i = 0; i < script.size(); ++i) {
    if (script[i] == EditOp::keep) continue;
    const std::size_t from = i - std::min(i, kContextLines),
                      to = std::min(i + kContextLines + 1, script.size());
    if (!out.empty() && from <= out.back().to) {
      out.back().to = to;
    } else {
      out.push_back({from, to});
    }
  }
  return out;
}

}  // namespace

Difference unified_hunks(std::string_view old_text, std::string_view new_text) {
  if (old_text == new_text) return {.same = true, .text = true};
  if (has_too_many_lines(old_text) || has_too_many_lines(new_text))
    return not_compared("one has more than a million lines");
  const DiffLines a = split_for_diff(old_text), b = split_for_diff(new_text);
  const auto edits = edits_between(a, b);
  if (!edits) return not_compared("they have too many differences");
  const EditScript& script = *edits;

  std::string out;
  std::size_t at = 0, x = 0, y = 0;
  const auto step = [&] {
    if (script[at] != EditOp::add) ++x;
    if (script[at] != EditOp::remove) ++y;
    ++at;
  };
  for (const Hunk& hunk : hunks_of_script(script)) {
    while (at < hunk.from) step();
    const std::size_t x0 = x, y0 = y;
    std::string body;
    while (at < hunk.to) {
      if (script[at] == EditOp::keep) put_diff_line(body, ' ', a[x]);
      if (script[at] == EditOp::remove) put_diff_line(body, '-', a[x]);
      if (script[at] == EditOp::add) put_diff_line(body, '+', b[y]);
      step();
    }
    out += hunk_head(x0, x - x0, y0, y - y0) + body;
  }
  return {.text = true, .hunks = std::move(out)};
}

}  // namespace syncline
