#include "protocol/ignore_pattern.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <utility>

namespace syncline {
namespace {

using Set = IgnorePattern::ByteSet;
std::size_t index_of(char c) { return static_cast<unsigned char>(c); }

// The names of POSIX, with their meaning in the C locale.
constexpr std::array<std::pair<std::string_view, int (*)(int)>, 12> kClasses{
    {{"alnum", std::isalnum},
     {"alpha", std::isalpha},
     {"blank", std::isblank},
     {"cntrl", std::iscntrl},
     {"digit", std::isdigit},
     {"graph", std::isgraph},
     {"lower", std::islower},
     {"print", std::isprint},
     {"punct", std::ispunct},
     {"space", std::isspace},
     {"upper", std::isupper},
     {"xdigit", std::isxdigit}}};

std::unexpected<Error> bad_pattern(const char* why) { return fail(Error::Code::invalid, why); }

// Detects components that no canonical path has. Such a pattern would match nothing.
bool has_impossible_name(std::string_view text) {
  if (text.starts_with('/')) text.remove_prefix(1);
  while (true) {
    const std::size_t slash = text.find('/');
    const std::string_view name = text.substr(0, slash);
    if (name.empty() || name == "." || name == "..") return true;
    if (slash == text.npos) return false;
    text.remove_prefix(slash + 1);
  }
}

// "[:name:]"; else the '[' in a set is one of its characters.
bool begins_class(std::string_view text, std::size_t at) {
  if (at + 1 >= text.size() || text[at + 1] != ':') return false;
  const std::size_t end = text.find(']', at + 2);
  return end != text.npos && end > at + 2 && text[end - 1] == ':';
}

// "[:digit:]", from its '[' at `at` to its ']'.
Status compile_class(std::string_view text, std::size_t& at, Set& set) {
  const std::size_t end = text.find(":]", at + 2);
  const std::string_view name = text.substr(at + 2, end - at - 2);
  const auto known = std::ranges::find(kClasses, name, [](const auto& c) { return c.first; });
  if (known == kClasses.end())
    return bad_pattern("has a class like [:digit:] whose name is not known");
  for (int c = 0; c < 128; ++c)
    if (known->second(c) != 0) set.set(static_cast<std::size_t>(c));
  at = end + 1;
  return {};
}

// Compiles the set whose '[' is at `at`. Leaves `at` on the closing ']'.
Result<Set> compile_set(std::string_view text, std::size_t& at) {
  constexpr const char* kOpen = "has a [ without its ]";
  const auto next = [&] { return at + 1 < text.size() ? text[++at] : '\0'; };
  Set set;
  char c = next();
  const bool inverted = c == '!' || c == '^';
  if (inverted) c = next();
  char before = 0;  // the start of a range, if '-' comes now
  do {
    if (c == 0) return bad_pattern(kOpen);
    const bool ranges = c == '-' && before != 0 && at + 2 < text.size() && text[at + 1] != ']';
    if (ranges) {
      char last = next();
      if (last == '\\') last = next();
      if (last == 0) return bad_pattern(kOpen);
      for (std::size_t i = index_of(before); i <= index_of(last); ++i) set.set(i);
      before = 0;
    } else if (c == '[' && begins_class(text, at)) {
      if (const Status known = compile_class(text, at, set); !known)
        return std::unexpected(known.error());
      before = 0;
    } else {
      if (c == '\\') c = next();
      if (c == 0) return bad_pattern(kOpen);
      set.set(index_of(c));
      before = c;
    }
    c = next();
  } while (c != ']');
  if (inverted) set.flip();
  return set.reset(index_of('/'));
}

Result<std::vector<IgnorePattern::State>> compile_states(std::string_view text, bool wild) {
  const Set any = Set().set(), in_name = Set(any).reset(index_of('/'));
  std::vector<IgnorePattern::State> states(1);
  for (std::size_t at = 0; at < text.size(); ++at) {
    if (wild && text[at] == '*') {
      const std::size_t end = std::min(text.find_first_not_of('*', at), text.size());
      states.back().loop = end - at > 1 ? any : in_name;
      at = end - 1;
      continue;
    }
    if (wild && text[at] == '?') {
      states.back().advance = in_name;
    } else if (wild && text[at] == '[') {
      const auto set = compile_set(text, at);
      if (!set) return std::unexpected(set.error());
      states.back().advance = *set;
    } else {
      if (wild && text[at] == '\\' && ++at == text.size())
        return bad_pattern("ends with a \\ that nothing follows");
      states.back().advance.set(index_of(text[at]));
    }
    states.emplace_back();
  }
  return states;
}

}  // namespace

Result<IgnorePattern> IgnorePattern::parse(std::string_view text) {
  IgnorePattern out;
  out.directory_only = text.size() > 1 && text.ends_with('/');
  if (out.directory_only) text.remove_suffix(1);
  out.below_too = text.ends_with("***");
  if (text.empty() || text == "/") return bad_pattern("names nothing");
  if (text.find('\0') != text.npos) return bad_pattern("has a zero byte");
  if (has_impossible_name(text))
    return bad_pattern("has an empty name, \".\" or \"..\" between slashes");
  const auto slashes = std::ranges::count(text, '/');
  if (text.front() == '/') {
    out.start = Start::root;
    text.remove_prefix(1);
  } else if (text.starts_with("**")) {
    out.start = Start::before_root;
  }
  const bool wild = text.find_first_of("*?[") != text.npos;
  if (!wild && (out.start == Start::root || slashes == 0)) {
    out.literal = text;
    return out;
  }
  auto states = compile_states(text, wild);
  if (!states) return std::unexpected(states.error());
  out.states = *std::move(states);
  // rsync counts a '/' inside a set as one more name, which the pattern then cannot match.
  const auto takes_slash = [](const State& state) { return state.advance[index_of('/')]; };
  if (out.start == Start::any_name && text.find("**") == text.npos &&
      std::ranges::count_if(out.states, takes_slash) != slashes)
    out.start = Start::nowhere;
  return out;
}

}  // namespace syncline
