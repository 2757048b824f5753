#pragma once
#include <bitset>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/error.h"

namespace syncline {

// One pattern of an ignore rule. See "INCLUDE/EXCLUDE PATTERN RULES" in rsync(1).
//   *    any characters except '/'
//   **   any characters
//   ?    one character except '/'
//   []   one character of a set, never '/': [a-z], [!x], [[:digit:]]
//   \    escapes the next character, but only in a pattern that has one of *?[
//   /    at the start: anchors at the folder's root; at the end: matches only directories
// A pattern without an inner '/' or "**" matches the path's last component. Other unanchored
// patterns match its trailing components. "DIR/***" matches the directory and all below it.
// PatternSet matches them.
struct IgnorePattern {
  using ByteSet = std::bitset<256>;
  // A state of the pattern's automaton. State N means that N characters have matched.
  struct State {
    ByteSet advance;  // the bytes that lead to the next state; none in the last state
    ByteSet loop;     // the bytes that a star takes here
  };
  enum class Start : std::uint8_t {
    root,         // at the first byte of the path
    before_root,  // at a '/' imagined in front of the path
    any_name,
    nowhere,
  };

  // Fails with Error::invalid, whose message names the mistake.
  static Result<IgnorePattern> parse(std::string_view text);

  // A pattern has either `literal` or `states`. The literal is a whole path if `start` is the root,
  // and otherwise one name.
  std::string literal{};
  std::vector<State> states{};
  Start start = Start::any_name;
  bool directory_only = false;
  bool below_too = false;  // ends with "***": a directory counts as if its path ended with '/'
};

}  // namespace syncline
