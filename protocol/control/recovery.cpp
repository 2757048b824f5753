#include "protocol/control/recovery.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

namespace syncline {

std::vector<std::string> remedies_of(const RecoveryVerdict& verdict) {
  std::vector<std::string> lines;
  for (const Leftover& each : verdict.left) {
    std::string line = each.remedy;
    if (!each.command.empty())
      line += each.repeats ? " `" + each.command + '`' : ": " + each.command;
    if (each.repeats) line += ", then run this command again";
    if (!line.empty() && !std::ranges::contains(lines, line)) lines.push_back(std::move(line));
  }
  return lines;
}

std::string left_text(const RecoveryVerdict& verdict) {
  std::vector<std::string> parts;
  for (const Leftover& each : verdict.left) parts.push_back(each.cause);
  std::ranges::move(remedies_of(verdict), std::back_inserter(parts));
  return fmt::format("{}", fmt::join(parts, "; "));
}

}  // namespace syncline
