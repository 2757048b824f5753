// Switches off the rule that SYNCLINE_WITHOUT_RULE names. See tests/unit/rules.txt.
#include <cstdlib>

#include "protocol/rule.h"

namespace syncline {
namespace {

const char* const kRuleOff = std::getenv("SYNCLINE_WITHOUT_RULE");

[[maybe_unused]] const bool kInstalled = [] {
  if (kRuleOff) rule_switch = [](std::string_view name) { return name != kRuleOff; };
  return true;
}();

}  // namespace
}  // namespace syncline
