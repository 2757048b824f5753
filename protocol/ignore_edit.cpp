#include "protocol/ignore_edit.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "protocol/text/decode.h"
#include "protocol/text/text.h"

namespace syncline {
namespace {

constexpr std::string_view kUtf8ByteOrderMark = "\xef\xbb\xbf";

// The lines of an ignore file, and the form in which it is written again.
struct IgnoreFileLines {
  std::vector<std::string> lines;
  bool has_mark = false, has_crlf = false, is_converted = false;

  std::string bytes() const {
    std::string out = has_mark ? std::string(kUtf8ByteOrderMark) : "";
    for (const std::string& line : lines) out += line + (has_crlf ? "\r\n" : "\n");
    return out;
  }
};

Result<IgnoreFileLines> split_ignore_file(std::string_view bytes, const IgnoreRules& parsed) {
  if (!parsed.problems().empty() && parsed.problems().front().line == 0)
    return fail(Error::Code::invalid, parsed.problems().front().text);
  const std::string text = decode_text(bytes);
  if (text.contains('\0'))
    return fail(Error::Code::invalid, "it has zero bytes; save the whole file as UTF-8");
  IgnoreFileLines file;
  file.has_mark = text != bytes;
  file.has_crlf = text.contains("\r\n");
  file.is_converted = file.has_mark && !bytes.starts_with(kUtf8ByteOrderMark);
  for (std::string_view rest = text; !rest.empty();) {
    const std::string_view from = rest;
    file.lines.emplace_back(take_ignore_line(rest));
    file.is_converted |= from.substr(0, from.size() - rest.size()).ends_with('\r');
  }
  return file;
}

// "- /cache/" and "/cache/" are one rule.
std::string identity_of_rule(const IgnoreRule& rule) {
  return (rule.includes() ? '+' : '-') + std::string(rule.pattern());
}

bool is_ignore_comment(const std::string& line) {
  return line.empty() || line.front() == '#' || line.front() == ';';
}

std::string quoted_rule(const std::string& text) {
  constexpr std::size_t kLongestShown = 100;
  return '`' + printable(text.substr(0, kLongestShown)) +
         (text.size() > kLongestShown ? "...`" : "`");
}

std::unexpected<Error> refuse_rule(const IgnoreRule& rule, std::string_view why) {
  return fail(Error::Code::invalid, fmt::format("cannot add {}: {}", quoted_rule(rule.text), why));
}

Status check_is_one_rule(const IgnoreRule& rule) {
  if (rule.text.find_first_not_of(" \t") == rule.text.npos) return refuse_rule(rule, "it is empty");
  if (rule.text.find_first_of("\r\n") != rule.text.npos)
    return refuse_rule(rule, "it has a line break; give each rule as an argument of its own");
  if (rule.text == "!") return refuse_rule(rule, "it would clear all rules above it");
  if (is_ignore_comment(rule.text))
    return refuse_rule(rule, "it is a comment; for a name, write " + quoted_rule("- " + rule.text));
  return {};
}

// Returns what the parser says of this line, without "line 3 is left out: ", or "".
std::string complaint_about_line(const IgnoreRules& parsed, std::size_t line) {
  for (const auto* list : {&parsed.problems(), &parsed.warnings()}) {
    const auto found = std::ranges::find(*list, line, &IgnoreProblem::line);
    if (found != list->end()) return found->text.substr(found->text.find(": ") + 2);
  }
  return "";
}

// The parser is the only judge, so that `add` refuses exactly what `status` would name.
Status check_added_rules(const IgnoreEdit& edit, const IgnoreRules& before,
                         std::string_view folder_path) {
  const IgnoreRules after = IgnoreRules::parse(edit.bytes, folder_path);
  for (const auto& [rule, is_made] : edit.changes) {
    const std::string why = complaint_about_line(after, rule.line);
    if (!why.empty()) return refuse_rule(rule, why);
  }
  std::set<std::string> in_force;
  for (const IgnoreRule& rule : after.rules()) in_force.insert(identity_of_rule(rule));
  const auto is_in_force = [&](const IgnoreRule& rule) {
    return in_force.contains(identity_of_rule(rule));
  };
  if (std::ranges::all_of(edit.changes, is_in_force, &IgnoreEdit::Change::rule) &&
      std::ranges::all_of(before.rules(), is_in_force))
    return {};
  return fail(Error::Code::invalid, "there is no room for more rules; remove some first");
}

}  // namespace

Result<IgnoreEdit> with_rules_added(std::string_view bytes, std::span<const IgnoreRule> rules,
                                    std::string_view folder_path) {
  const IgnoreRules before = IgnoreRules::parse(bytes);
  auto file = split_ignore_file(bytes, before);
  if (!file) return std::unexpected(file.error());
  std::map<std::string, std::size_t> old_lines;
  for (const IgnoreRule& rule : before.rules())
    old_lines.emplace(identity_of_rule(rule), rule.line);

  IgnoreEdit edit{{}, {}, file->is_converted};
  const std::size_t end = file->lines.size() + 1;
  std::multimap<std::size_t, std::size_t> above, kept;  // an old line -> an index of `changes`
  std::set<std::size_t> moved;
  std::set<std::string> given;
  for (const IgnoreRule& rule : rules) {
    if (const Status good = check_is_one_rule(rule); !good) return std::unexpected(good.error());
    if (!given.insert(identity_of_rule(rule)).second) continue;
    const auto old = old_lines.find(identity_of_rule(rule));
    const std::size_t overruler = before.overruling(rule).line;
    const bool is_there = old != old_lines.end() && overruler == 0;
    if (is_there)
      kept.emplace(old->second, edit.changes.size());
    else
      above.emplace(overruler == 0 ? end : overruler, edit.changes.size());
    if (!is_there && old != old_lines.end()) moved.insert(old->second);
    edit.changes.push_back({rule, !is_there});
  }

  const std::vector<std::string> lines = std::exchange(file->lines, {});
  for (std::size_t line = 1; line <= end; ++line) {
    for (auto [each, last] = above.equal_range(line); each != last; ++each) {
      IgnoreRule& rule = edit.changes[each->second].rule;
      file->lines.push_back(rule.text);
      rule.line = file->lines.size();
    }
    if (line < end && !moved.contains(line)) file->lines.push_back(lines[line - 1]);
    if (const auto same = kept.find(line); same != kept.end())
      edit.changes[same->second].rule.line = file->lines.size();
  }
  edit.bytes = above.empty() && !edit.is_converted ? std::string(bytes) : file->bytes();
  return check_added_rules(edit, before, folder_path).transform([&] { return edit; });
}

Result<IgnoreEdit> with_rules_removed(std::string_view bytes, std::span<const IgnoreRule> rules) {
  auto file = split_ignore_file(bytes, IgnoreRules::parse(bytes));
  if (!file) return std::unexpected(file.error());
  const auto key_of_rule = [](const IgnoreRule& rule) {
    return rule.text.empty() ? std::to_string(rule.line) : identity_of_rule(rule);
  };
  std::map<std::string, bool> is_found;
  for (const IgnoreRule& rule : rules) is_found[key_of_rule(rule)] = false;

  IgnoreEdit edit{{}, {}, file->is_converted};
  std::size_t number = 0;
  for (std::string& line : std::exchange(file->lines, {})) {
    const IgnoreRule rule{++number, line};
    bool goes = false;
    for (const std::string& key : {std::to_string(number), identity_of_rule(rule)}) {
      if (!is_ignore_comment(line) && is_found.contains(key)) is_found[key] = goes = true;
    }
    if (goes)
      edit.changes.push_back({rule});
    else
      file->lines.push_back(std::move(line));
  }
  for (const IgnoreRule& rule : rules) {
    if (is_found[key_of_rule(rule)]) continue;
    return fail(Error::Code::not_found,
                fmt::format("it has no rule {}; see: syncline ignore list",
                            rule.text.empty() ? fmt::format("in line {}", rule.line)
                                              : quoted_rule(rule.text)));
  }
  edit.bytes = file->bytes();
  return edit;
}

}  // namespace syncline
