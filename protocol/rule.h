#pragma once
#include <string_view>

// RULE(name, condition) is `condition`. It names a rule that rarely applies, so that tests can see
// whether they reach it, and can switch it off to prove that they fail without it. Write it so that
// the condition is true where the rule applies. See "Name a rule" in CONTRIBUTING.md.
#define RULE(name, ...) (static_cast<bool>(__VA_ARGS__) && ::syncline::is_rule_on(#name))

// SHORTCUT(condition) marks a condition that only saves work. All results are right without it.
#define SHORTCUT(...) RULE(shortcut, __VA_ARGS__)

namespace syncline {

// Is asked whenever a rule applies, and returns whether to follow it. Null in the product: only
// tests set it, while no other thread runs. `name` lives as long as the program.
inline bool (*rule_switch)(std::string_view name) = nullptr;

inline bool is_rule_on(const char* name) { return !rule_switch || rule_switch(name); }

}  // namespace syncline
