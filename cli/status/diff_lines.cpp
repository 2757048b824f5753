#include <fmt/format.h>

#include <algorithm>
#include <dtl/dtl.hpp>
#include <vector>

#include "cli/status/diff.h"

namespace syncline {
namespace {

using Lines = std::vector<std::string_view>;  // with their newlines

// Counted in both texts, from the first change to the last. The time can grow with its square.
constexpr std::size_t kMaxComparedLines = 40'000;
constexpr std::size_t kContext = 3;

Lines split(std::string_view text) {
  Lines lines;
  while (!text.empty()) {
    const std::size_t end = std::min(text.find('\n'), text.size() - 1) + 1;
    lines.push_back(text.substr(0, end));
    text.remove_prefix(end);
  }
  return lines;
}

enum class Op : std::uint8_t { keep, remove, add };

// The edits that turn `a` into `b`, in order.
using Script = std::vector<Op>;

// dtl finds the edits. Its own printer is not used: that numbers empty sides wrongly, and cannot
// mark a missing last newline.
Script compare(const Lines& a, const Lines& b) {
  Script script;
  if (a.size() + b.size() > kMaxComparedLines) {
    script.assign(a.size(), Op::remove);
    script.insert(script.end(), b.size(), Op::add);
    return script;
  }
  dtl::Diff<std::string_view> diff(a, b, /*deletesFirst=*/true);
  diff.compose();
  for (const auto& [line, edit] : diff.getSes().getSequence())
    script.push_back(edit.type == dtl::SES_COMMON ? Op::keep
                     : edit.type == dtl::SES_ADD  ? Op::add
                                                  : Op::remove);
  return script;
}

void put(std::string& out, char sign, std::string_view line) {
  out += sign;
  out += line;
  if (!line.ends_with('\n')) out += "\n\\ No newline at end of file\n";
}

// "@@ -FROM,COUNT +FROM,COUNT @@": an empty side is named by the line before it.
std::string head(std::size_t a, std::size_t a_count, std::size_t b, std::size_t b_count) {
  return fmt::format("@@ -{},{} +{},{} @@\n", a_count ? a + 1 : a, a_count, b_count ? b + 1 : b,
                     b_count);
}

// [from, to) of the script: changes with their context, joined where the contexts touch.
struct Hunk {
  std::size_t from, to;
};
std::vector<Hunk> hunks(const Script& script) {
  std::vector<Hunk> out;
  for (std::size_t i = 0; i < script.size(); ++i) {
    if (script[i] == Op::keep) continue;
    const std::size_t from = i - std::min(i, kContext),
                      to = std::min(i + kContext + 1, script.size());
    if (!out.empty() && from <= out.back().to) {
      out.back().to = to;
    } else {
      out.push_back({from, to});
    }
  }
  return out;
}

}  // namespace

std::string unified_diff(std::string_view old_text, std::string_view new_text,
                         std::string_view old_name, std::string_view new_name) {
  if (old_text == new_text) return {};
  Lines a = split(old_text), b = split(new_text);
  // Both ends are mostly equal: keep them out of the search.
  const auto ends = std::ranges::mismatch(a, b);
  const auto prefix = static_cast<std::size_t>(ends.in1 - a.begin());
  std::size_t suffix = 0;
  while (suffix < std::min(a.size(), b.size()) - prefix &&
         a[a.size() - 1 - suffix] == b[b.size() - 1 - suffix])
    ++suffix;
  const auto middle = [&](const Lines& lines) {
    return Lines(lines.begin() + static_cast<std::ptrdiff_t>(prefix),
                 lines.end() - static_cast<std::ptrdiff_t>(suffix));
  };
  Script script(prefix, Op::keep);
  const Script inner = compare(middle(a), middle(b));
  script.insert(script.end(), inner.begin(), inner.end());
  script.insert(script.end(), suffix, Op::keep);

  std::string out = fmt::format("--- {}\n+++ {}\n", old_name, new_name);
  std::size_t at = 0, x = 0, y = 0;
  const auto step = [&] {
    if (script[at] != Op::add) ++x;
    if (script[at] != Op::remove) ++y;
    ++at;
  };
  for (const Hunk& hunk : hunks(script)) {
    while (at < hunk.from) step();
    const std::size_t x0 = x, y0 = y;
    std::string body;
    while (at < hunk.to) {
      if (script[at] == Op::keep) put(body, ' ', a[x]);
      if (script[at] == Op::remove) put(body, '-', a[x]);
      if (script[at] == Op::add) put(body, '+', b[y]);
      step();
    }
    out += head(x0, x - x0, y0, y - y0) + body;
  }
  return out;
}

}  // namespace syncline
